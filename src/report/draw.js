// Draws data.json (data.ts) as a picture. Everything has one time axis. All texts may come from guests, so `escape` or textContent must handle them.
const data = JSON.parse(document.getElementById('data').textContent);
const $ = (selector) => document.querySelector(selector);
const [chart, log] = [$('#chart'), $('#log')];

const colours = ['#2f6db5', '#d98a1f', '#3f9b72', '#8a63b8', '#5d7f8c', '#a8921a', '#4fa3c7', '#7a5c3e'];
const [red, grey] = ['#c8322b', '#59616b'];
const colourOf = (guest) => colours[data.guests.indexOf(guest) % colours.length] ?? grey;
const escape = (text) => String(text).replace(/[&<>"]/g, (one) => `&#${one.charCodeAt(0)};`);
const seconds = (ms) => `${(ms / 1000).toFixed(ms < 10_000 ? 2 : 1)} s`;

/** The time that the picture shows, in milliseconds since the test began. */
let [from, to] = [0, data.ms];
/** Where the time axis begins, and the space at its right end, in pixels. */
const [left, right] = [150, 12];
let width = 1300;
const x = (at) => left + ((at - from) / (to - from)) * (width - left - right);

const tag = (name, attributes, text = '') =>
  `<${name} ${Object.entries(attributes)
    .map(([key, value]) => `${key}="${escape(value)}"`)
    .join(' ')}>${text}</${name}>`;
const write = (at, y, text, more = {}) => tag('text', { x: at, y, ...more }, escape(text));

/** Finds room for texts. The function that it returns gets the left end and the text, and returns the row. -1: there is no room. */
function roomIn(rowCount) {
  const rows = Array.from({ length: rowCount }, () => []);
  return (a, text) => {
    const b = a + text.length * 6 + 10;
    const row = rows.findIndex((taken) => taken.every(([start, end]) => end < a || start > b));
    if (row < 0 || a < left || b > width + 10) return -1;
    rows[row].push([a, b]);
    return row;
  };
}

/** A bar for a span of time. Empty if the picture does not show this time. */
function bar(span, y, height, title, look) {
  const [a, b] = [Math.max(x(span.from), left), Math.min(x(span.to), width - right)];
  if (span.to < from || span.from > to) return '';
  const attributes = { x: a, y, width: Math.max(b - a, 1.5), height, rx: 1.5, ...look };
  return tag('rect', attributes, `<title>${escape(`${title}, ${seconds(span.from)} – ${seconds(span.to)}`)}</title>`);
}

/** Each part of the picture gets the position of its top, and returns its SVG and its height. */
const parts = [axis, actions, guests, resources, clients];

function draw() {
  width = chart.clientWidth || width;
  let y = 0;
  const drawn = parts.map((part) => {
    const { svg, height } = part(y);
    y += height;
    return svg;
  });
  const stripes =
    '<defs><pattern id="busy" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="5" height="5" fill="#fff"/><line y2="5" stroke="#7a828c" stroke-width="3"/></pattern></defs>';
  chart.setAttribute('height', y + 4);
  chart.innerHTML = `${stripes}${drawn.join('')}<path id="cursor" stroke="#22262b"/><rect id="chosen" y="14" height="${y - 14}" fill="#2f6db5" opacity="0.15"/>`;
  $('#range').textContent = `${seconds(from)} – ${seconds(to)}`;
}

function axis() {
  const steps = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 3600].map((one) => 1000 * one);
  const step = steps.find((one) => (to - from) / one < 14) ?? 7_200_000;
  const ticks = Array.from({ length: Math.floor(to / step) - Math.ceil(from / step) + 1 }, (_, n) => {
    const at = (Math.ceil(from / step) + n) * step;
    const text = step < 1000 ? `${(at / 1000).toFixed(1)} s` : step < 60_000 ? `${at / 1000} s` : `${at / 60_000} min`;
    return write(x(at), 10, text, { class: 'soft', 'text-anchor': 'middle' });
  });
  return { svg: ticks.join(''), height: 18 };
}

/** What the test did in this time. Faults and other calls of lab are first, because they get the room for their texts first. */
function moments() {
  const shown = data.did.filter(({ at, text }) => at >= from && at <= to && !text.startsWith('lab: reading'));
  const rank = ({ from: who, text }) =>
    /^lab fault (?!end)/.test(text) ? 0 : who !== 'lab' ? 2 : text.startsWith('lab') ? 1 : 3;
  return shown.sort((a, b) => rank(a) - rank(b)).slice(0, 200);
}

function actions(y) {
  const findRow = roomIn(4);
  let rows = 1;
  const texts = moments().map(({ at, from: who, text }) => {
    const short = text.length > 60 ? `${text.slice(0, 59)}…` : text;
    const row = findRow(x(at), short);
    if (row < 0) return '';
    rows = Math.max(rows, row + 1);
    const stroke = who === 'lab' ? red : '#9aa3ad';
    const line = tag('line', { x1: x(at), x2: x(at), y1: 16, y2: '100%', stroke, 'stroke-dasharray': '3 3' });
    return line + write(x(at) + 3, y + 10 + row * 13, short);
  });
  return { svg: write(0, y + 10, 'what the test did', { class: 'head' }) + texts.join(''), height: 13 * rows + 8 };
}

function guests(top) {
  const looks = { lost: { fill: '#e8a19d' }, fenced: { fill: '#e3e6ea' }, booting: { opacity: 0.35 } };
  const rows = data.lanes
    .filter(({ resource }) => resource === undefined)
    .map(({ guest, spans }, n) => {
      const y = top + 16 + n * 16;
      const bars = spans.map((one) =>
        bar(one, y, 12, `${guest}: ${one.state}`, { fill: colourOf(guest), ...looks[one.state] }),
      );
      const hasRoom = (one) => x(one.to) - x(one.from) > 40 && one.from >= from && one.from <= to;
      const fencings = spans.filter((one) => one.state === 'fenced' && hasRoom(one));
      const texts = fencings.map((one) => write(x(one.from) + 3, y + 10, 'fenced', { class: 'bad' }));
      return write(8, y + 10, guest) + bars.join('') + texts.join('');
    });
  return { svg: write(0, top + 10, 'guests', { class: 'head' }) + rows.join(''), height: rows.length * 16 + 22 };
}

/** A resource gets one row, or several if it runs on several guests at once. The colour tells the guest. */
function resources(top) {
  const rows = [];
  // Each guest has a fencing resource. These rows would hide the resources of the user, so they appear only after a failure.
  const isShown = ({ resource, spans }) =>
    resource !== undefined && (!resource.startsWith('fence-') || spans.some(({ state }) => state === 'failed'));
  for (const { resource, guest, spans } of data.lanes.filter(isShown)) {
    const mine = spans.map((one) => ({ ...one, guest }));
    const isFree = (row) => row.spans.every((a) => mine.every((b) => a.to <= b.from || b.to <= a.from));
    const row = rows.find((one) => one.resource === resource && isFree(one));
    if (row) row.spans.push(...mine);
    else rows.push({ resource, spans: mine });
  }
  if (rows.length === 0) return { svg: '', height: 0 };
  const svg = rows.map(({ resource, spans }, n) => {
    const y = top + 16 + n * 14;
    const bars = spans.map((one) => {
      const colour = colourOf(one.guest);
      const look =
        one.state === 'failed'
          ? { fill: red }
          : one.state.endsWith('ing')
            ? { fill: 'url(#busy)', stroke: colour, 'stroke-width': 0.6 }
            : { fill: colour, opacity: one.state === 'promoted' ? 1 : 0.4 };
      const [a, b] = [Math.max(x(one.from), left), Math.min(x(one.to), width - right)];
      const text = one.state === 'promoted' || one.state === 'failed' ? `${one.guest}: ${one.state}` : one.guest;
      const hasRoom = !one.state.endsWith('ing') && b - a > text.length * 6.5 + 8;
      const fill = one.state === 'started' ? {} : { fill: '#fff' };
      return (
        bar(one, y, 11, `${resource} on ${one.guest}: ${one.state}`, look) +
        (hasRoom ? write(a + 4, y + 9, text, fill) : '')
      );
    });
    return (rows[n - 1]?.resource === resource ? '' : write(8, y + 9, resource)) + bars.join('');
  });
  return { svg: write(0, top + 10, 'resources', { class: 'head' }) + svg.join(''), height: rows.length * 14 + 22 };
}

function clients(top) {
  if (!data.clients) return { svg: '', height: 0 };
  const [y, height] = [top + 4, 96];
  // The latency, on a logarithmic scale from 10 ms to 10 s.
  const high = (ms) => y + height - (Math.log10(Math.min(10_000, Math.max(10, ms)) / 10) / 3) * (height - 6);
  const scale = [10, 100, 1000, 10_000].map(
    (ms) =>
      tag('path', { d: `M${left},${high(ms)}H${width - right}`, stroke: '#eceff2' }) +
      write(left - 8, high(ms) + 4, ms < 1000 ? `${ms} ms` : `${ms / 1000} s`, { class: 'soft', 'text-anchor': 'end' }),
  );
  // One path for each colour. An hour has 100 000 requests, and many of them are at the same place.
  const [dots, crosses, unanswered] = [new Map(), new Map(), new Set()];
  const add = (map, key, shape) => map.set(key, (map.get(key) ?? new Set()).add(shape));
  for (const one of data.clients.requests) {
    if (one.to < from || one.from > to) continue;
    const colour = one.by === '' ? grey : colourOf(one.by.split(':')[0]);
    const [a, b] = [Math.max(left, Math.round(x(one.to))), Math.round(high(one.to - one.from))];
    if (!one.answered) unanswered.add(`M${Math.max(left, Math.round(x(one.from)))},${y + height + 14}H${a}`);
    else if (one.wrong) add(crosses, colour, `M${a - 4},${b - 4}l8,8m0,-8l-8,8`);
    else add(dots, colour, `M${a},${b}h0`);
  }
  const path = (shapes, look) => tag('path', { d: [...shapes].join(''), fill: 'none', ...look });
  const findRow = roomIn(3);
  // The last troubles are the worst. They get the room for their texts first.
  const troubles = data.clients.troubles.toReversed().map((one) => {
    const area = bar(one, y, height, one.says, { fill: red, opacity: 0.1 });
    const a = Math.min(Math.max(x(one.from), left) + 3, width - one.says.length * 6);
    const row = area === '' ? -1 : findRow(a, one.says);
    return area + (row < 0 ? '' : write(a, y + 11 + row * 13, one.says, { class: 'bad' }));
  });
  const svg = [
    ...[write(0, y + 10, 'clients', { class: 'head' }), ...scale],
    ...[...dots].map(([stroke, all]) => path(all, { stroke, 'stroke-width': 4, 'stroke-linecap': 'round' })),
    path(unanswered, { stroke: red, 'stroke-width': 4, opacity: 0.5 }),
    unanswered.size > 0 ? write(left - 8, y + height + 18, 'no answer', { class: 'soft', 'text-anchor': 'end' }) : '',
    ...troubles,
    ...[...crosses].map(([stroke, all]) => path(all, { stroke, 'stroke-width': 2 })),
  ];
  return { svg: svg.join(''), height: height + 26 };
}

// The log.

/** The log shows this many lines at once, so that it stays fast. */
const mostLines = 1000;
const boring =
  /^(udevadm|mount|dbus-daemon|kernel|systemd\S*)\b(?!.*(\bfailed|panic|Linux version|Journal started))|\[(KNET|SERV|QB|WD|VOTEQ|MAIN) *\]/i;
const ofTest = (one) => one.from === 'test' || one.from === 'lab';

function fillLog() {
  const word = $('input[type=search]').value.toLowerCase();
  const showsAll = !$('input[type=checkbox]').checked;
  const isWanted = (one) =>
    one.at >= from &&
    one.at <= to &&
    (showsAll || ofTest(one) || !boring.test(one.text)) &&
    `${one.from} ${one.text}`.toLowerCase().includes(word);
  const lines = [];
  // While lab watch runs, the newest lines matter most.
  for (const one of data.isLive ? data.log.toReversed() : data.log)
    if (isWanted(one) && lines.push(one) === mostLines) break;
  const rows = (data.isLive ? lines.reverse() : lines).map((one) => {
    const row = document.createElement('div');
    row.dataset.at = one.at;
    row.innerHTML = '<b class="soft"></b><i></i><span></span>';
    const [time, who, text] = row.children;
    [time.textContent, who.textContent, text.textContent] = [(one.at / 1000).toFixed(3), one.from, one.text];
    who.style.color = ofTest(one) ? '' : colourOf(one.from);
    if (/\b(error|crit|panic)\b/i.test(one.text)) text.className = 'wrong';
    return row;
  });
  log.replaceChildren(...rows);
  if (lines.length === mostLines) log.append(`These are only ${mostLines} lines: choose a shorter time`);
}

function showInLog(at) {
  const rows = [...log.children];
  const isNear = (row) => Math.abs(row.dataset.at - at) < (to - from) / 200;
  for (const row of rows) row.classList.toggle('now', isNear(row));
  const row = rows.find((one) => one.dataset.at >= at) ?? rows.at(-1);
  if (row) log.scrollTop = row.offsetTop - log.offsetTop - 150;
}

// The mouse chooses a time.

function choose(a, b) {
  [from, to] = [a, b];
  history.replaceState(null, '', a === 0 && b === data.ms ? ' ' : `#${Math.round(a)}-${Math.round(b)}`);
  draw();
  fillLog();
}
const timeAt = ({ clientX }) => {
  const share = (clientX - chart.getBoundingClientRect().left - left) / (width - left - right);
  return from + Math.min(1, Math.max(0, share)) * (to - from);
};
let start;
chart.onpointerdown = (event) => {
  start = timeAt(event);
  chart.setPointerCapture(event.pointerId);
};
chart.onpointermove = (event) => {
  const at = timeAt(event);
  $('#cursor').setAttribute('d', `M${x(at)},14V${chart.getAttribute('height')}`);
  if (start === undefined) return showInLog(at);
  $('#chosen').setAttribute('x', x(Math.min(start, at)));
  $('#chosen').setAttribute('width', Math.abs(x(at) - x(start)));
};
chart.onpointerup = (event) => {
  const [a, b] = [start, timeAt(event)].sort((one, other) => one - other);
  start = undefined;
  if (b - a > (to - from) / 100) choose(a, b);
};
chart.ondblclick = () => choose(0, data.ms);
$('input[type=search]').oninput = $('input[type=checkbox]').onchange = fillLog;
onresize = draw;

const [, a, b] = /^#(\d+)-(\d+)$/.exec(location.hash) ?? [];
if (a !== undefined) [from, to] = [Number(a), Number(b)];
draw();
fillLog();

// While lab watch runs, it writes this file again and again. The page stays as it is while somebody looks at a part of it.
if (data.isLive && Date.now() < Date.parse(data.began) + data.ms + 60_000) {
  if (a === undefined) log.scrollTop = log.scrollHeight;
  const isInUse = () => location.hash || $('input[type=search]').value || start !== undefined || log.matches(':hover');
  setInterval(() => isInUse() || location.reload(), 2000);
}
