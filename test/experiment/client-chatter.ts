/** What common programs print after a write. `n` stands for whatever varies from one request to the next. */
export const writeChatter = {
  nothing: () => '',
  'mysql -vvv': (n: number) =>
    `--------------\ninsert into t values (${n})\n--------------\n\nQuery OK, 1 row affected (0.00${n} sec)\n\nBye\n`,
  psql: (n: number) => `INSERT 0 1\nTime: 0.${n}12 ms\n`,
  'redis-cli': (n: number) => `(integer) ${n}\n`,
  'the Redis protocol': (n: number) => `+OK\r\n:${n}\r\n`,
  'curl -i': (n: number) => `HTTP/1.1 20${n} OK\r\nHost: molly:8${n}\r\nContent-Length:${n}\r\n\r\n`,
  'curl -w': (n: number) => `192.168.77.1${n}:80\n200:0.00${n}\n`,
  'a URL': (n: number) => `http://molly:80/orders/${n}\nmolly:80/orders/${n}\n`,
  JSON: (n: number) => `{"node":"molly:${n}","took":${n}}\n{\n  "retries":${n}\n}\n`,
  'a time of day': (n: number) => `12:00:0${n}\n`,
  'a counter': (n: number) => `retries:${n}\n`,
  'a number': (n: number) => `${n}\n`,
  'a status': (n: number) => `${n % 2 === 0 ? 'molly' : 'frederick'}:ok\n`,
  'a log line': (n: number) => `connected to molly:543${n}\n`,
} satisfies Record<string, (n: number) => string>;

/** How common programs print the rows of a read. */
export const readFormats = {
  lines: (rows: readonly string[]) => rows.join('\n'),
  psql: (rows: readonly string[]) => ` n\n---\n${rows.map((row) => ` ${row}\n`).join('')}(${rows.length} rows)\n`,
  mysql: (rows: readonly string[]) =>
    rows.length === 0 ? '' : `${rows.map((row) => `| ${row} |\n`).join('')}${rows.length} rows in set (0.001 sec)\n`,
  'redis-cli': (rows: readonly string[]) => rows.map((row, n) => `${n + 1}) "${row}"\n`).join(''),
  JSON: (rows: readonly string[]) => `{"request":1799499999123456789,"took":0.001000001,"rows":[${rows.join()}]}`,
} satisfies Record<string, (rows: readonly string[]) => string>;
