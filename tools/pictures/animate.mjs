/** In pixels. */
const cell = { width: 8.4, height: 17 };
const margin = 16;
const titleHeight = 28;

/** The first eight colours of a terminal. */
const palette = ['#8b949e', '#ff7b72', '#56d364', '#e3b341', '#79c0ff', '#d2a8ff', '#56d4dd', '#e6edf3'];

/** The picture begins with the last screen, so that a glance shows the result. */
const stillMs = 8000;

/** SVG would join several blanks into one. */
const escaped = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll(' ', '\u00a0');

function pieceAsSvg({ column, text, colour, isBold, isDim }) {
  const fill = isDim ? palette[0] : palette[colour % 8];
  const look = `${fill ? ` fill="${fill}"` : ''}${isBold ? ' font-weight="bold"' : ''}`;
  return `<tspan x="${(margin + column * cell.width).toFixed(1)}"${look}>${escaped(text)}</tspan>`;
}

/** What one row shows, and when: `{ svg, from, to }`. `to` is missing for what stays until the end. */
function statesOf(screens, row) {
  const states = [];
  for (const { ms, rows } of screens) {
    const svg = rows[row].map(pieceAsSvg).join('');
    const last = states.at(-1);
    if (last?.svg === svg) continue;
    if (last) last.to = ms;
    states.push({ svg, from: ms });
  }
  return states.filter(({ svg }) => svg !== '');
}

/**
 * Makes an SVG that plays the screens of `record` in a loop. A viewer without animation shows the last screen.
 * @param speed 2 plays twice as fast
 */
export function animate(screens, { cols, rows, title, speed }) {
  const loopMs = Math.round(stillMs + screens.at(-1).ms / speed);
  const at = (ms) => ((stillMs + ms / speed) / loopMs).toFixed(4);
  const texts = Array.from({ length: rows }, (_, row) =>
    statesOf(screens, row).map(({ svg, from, to }) => {
      const [values, times] =
        to === undefined ? ['1;0;1', `0;${at(0)};${at(from)}`] : ['0;1;0', `0;${at(from)};${at(to)}`];
      const loop = `calcMode="discrete" dur="${loopMs}ms" repeatCount="indefinite"`;
      const animation = `<animate attributeName="opacity" values="${values}" keyTimes="${times}" ${loop}/>`;
      return `<text y="${titleHeight + (row + 1) * cell.height}" opacity="${values[0]}">${svg}${animation}</text>`;
    }),
  );
  const [width, height] = [cols * cell.width + 2 * margin, titleHeight + rows * cell.height + margin];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}">`,
    `<rect width="100%" height="100%" rx="8" fill="#0d1117"/>`,
    `<g font-family="Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="14" fill="#e6edf3">`,
    `<text x="50%" y="19" text-anchor="middle" font-size="12" fill="${palette[0]}">${escaped(title)}</text>`,
    ...texts.flat(),
    '</g></svg>\n',
  ].join('\n');
}
