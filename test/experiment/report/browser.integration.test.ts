import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { ReportData } from '../../../src/experiment/report/data.ts';
import { renderReportPage } from '../../../src/experiment/report/page.ts';
import { createTempDirectory } from '../../cli/process.ts';
import { buildCheckReportFixture } from './check-fixture.ts';
import { failoverReportFixture } from './failover-fixture.ts';
import { buildMeasuredReportFixture } from './measured-fixture.ts';

let browser: Browser;

async function launchChromium(): Promise<Browser> {
  const paths = (process.env.PATH ?? '').split(delimiter).map((directory) => join(directory, 'chromium'));
  const executablePath = paths.find((path) => existsSync(path));
  if (!executablePath) throw new Error('these tests require the chromium package');
  const { chromium } = await import('playwright-core');
  // Disable name resolution so that Chromium cannot phone home.
  return chromium.launch({ executablePath, args: ['--host-resolver-rules=MAP * ~NOTFOUND', '--disable-quic'] });
}

interface OpenedReport {
  readonly page: Page;
  readonly file: string;
  /** Browser errors and warnings so far. Any that remain at the end fail the test. */
  readonly diagnostics: string[];
}

/** Opens a report from a file, as a user would. The page's clock is set to the end of the test. */
async function open(data: ReportData, { hash = '', html = renderReportPage(data) } = {}): Promise<OpenedReport> {
  const file = join(createTempDirectory(), 'report.html');
  writeFileSync(file, html);
  const url = pathToFileURL(file).href;
  const page = await browser.newPage({ viewport: { width: 1300, height: 900 } });
  const diagnostics: string[] = [];
  page.on('console', (message) => diagnostics.push(message.text()));
  page.on('pageerror', (error) => diagnostics.push(error.message));
  page.on('request', (request) => request.url().startsWith(url) || diagnostics.push(`loads ${request.url()}`));
  onTestFinished(async () => {
    await page.close();
    expect(diagnostics).toEqual([]);
  });
  const end = Date.parse(data.began) + data.ms;
  await page.clock.install({ time: Math.max(0, end - 3_600_000) });
  await page.clock.pauseAt(end);
  await page.goto(url + hash);
  return { page, file, diagnostics };
}

const chartTexts = (page: Page) => page.locator('#chart text').allTextContents();
const barTitles = (page: Page) => page.locator('#chart rect title').allTextContents();
const logTexts = (page: Page) => page.locator('#log span').allTextContents();
const shownRange = (page: Page) => page.locator('#range').textContent();
/** Queries the page directly because `page.url()` lags behind changes. */
const readUrlHash = (page: Page) => page.evaluate<string>('location.hash');

async function getBoundingBox(page: Page, selector: string, hasText?: string | RegExp) {
  const box = await page.locator(selector, { hasText }).boundingBox();
  if (!box) throw new Error(`the page does not show ${selector} with ${String(hasText)}`);
  return box;
}

/** Returns the position of a time on the axis, in window pixels. */
async function getAxisX(page: Page, second: number): Promise<number> {
  const { x, width } = await getBoundingBox(page, '#chart text[text-anchor=middle]', new RegExp(`^${second} s$`));
  return x + width / 2;
}

async function moveTo(page: Page, second: number): Promise<void> {
  await page.mouse.move(await getAxisX(page, second), (await getBoundingBox(page, '#chart')).y + 60);
}

async function drag(page: Page, fromSecond: number, toSecond: number): Promise<void> {
  await moveTo(page, fromSecond);
  await page.mouse.down();
  await moveTo(page, toSecond);
  await page.mouse.up();
}

/** Returns the text of the rows that are marked as the cause and visible without scrolling. */
async function visibleCauses(page: Page, list: string): Promise<readonly string[]> {
  const frame = await getBoundingBox(page, list);
  const texts = [];
  for (const row of await page.locator(`${list} .cause`).all()) {
    const { y = NaN, height = 0 } = (await row.boundingBox()) ?? {};
    if (y >= frame.y && y + height <= frame.y + frame.height) texts.push(await row.innerText());
  }
  return texts;
}

/** Returns the chart labels that overlap each other or overflow the chart. */
const findOverlappingLabels = (page: Page) =>
  page.evaluate<string[]>(`{
    const chart = document.querySelector('#chart').getBoundingClientRect();
    const boxes = [...document.querySelectorAll('#chart text')].map((text) => [text, text.getBoundingClientRect()]);
    const covers = (a, b) => a !== b && a.left < b.right && b.left < a.right && Math.abs(a.top - b.top) < 11;
    boxes
      .filter(([, box]) => box.right > chart.right + 1 || boxes.some(([, other]) => covers(box, other)))
      .map(([text]) => text.textContent);
  }`);

describe('report.html in Chromium', () => {
  beforeAll(async () => {
    browser = await launchChromium();
    return () => browser.close();
  }, 60_000);

  test('the chart shows what the test did, the guests, the resources and the clients', async () => {
    const { page } = await open(failoverReportFixture);

    expect(await chartTexts(page)).toEqual(
      expect.arrayContaining([
        'lab fault power molly',
        'fenced',
        'frederick: promoted',
        'no response',
        '1 write is lost',
      ]),
    );
    expect(await barTitles(page)).toEqual(
      expect.arrayContaining(['molly: lost, 10.0 s – 15.0 s', 'db on frederick: promoting, 15.0 s – 20.0 s']),
    );
    expect(await page.locator('#chart .wrong-writes').count()).toBe(1);
  });

  test('a bar aligns with the time axis, even after a resize', async () => {
    const { page } = await open(failoverReportFixture);
    const expectBarAligned = async () => {
      const { x, width } = await getBoundingBox(page, '#chart rect', 'molly: fenced');
      expect(Math.abs(x - (await getAxisX(page, 15)))).toBeLessThan(2);
      expect(Math.abs(x + width - (await getAxisX(page, 25)))).toBeLessThan(2);
    };
    await expectBarAligned();

    await page.setViewportSize({ width: 800, height: 900 });

    await expect.poll(() => getAxisX(page, 40), { timeout: 30_000 }).toBeLessThan(800);
    await expectBarAligned();
  });

  test('concurrent instances have separate rows, and a resource that moves keeps its row', async () => {
    const { page } = await open(failoverReportFixture);
    const getRowY = async (title: string) => (await getBoundingBox(page, '#chart rect', title)).y;

    expect(await getRowY('db on molly: promoted')).not.toBe(await getRowY('db on frederick: promoted'));
    expect(await getRowY('web on molly: started')).toBe(await getRowY('web on frederick: started'));
  });

  test('responses use their guest’s colour, and slower ones are plotted higher', async () => {
    const { page } = await open(failoverReportFixture);
    const getResponseBounds = async (guest: string) => {
      const colour = await page.locator('#chart rect', { hasText: `${guest}: in the cluster, 0` }).getAttribute('fill');
      return getBoundingBox(page, `#chart .answers[stroke="${String(colour)}"]`);
    };

    const fast = await getResponseBounds('molly');
    const slow = await getResponseBounds('frederick');

    expect(fast.x).toBeLessThan(slow.x);
    expect(slow.y + slow.height).toBeLessThan(fast.y);
  });

  test.each([
    [10, 20],
    [20, 10],
  ])('dragging from %i s to %i s selects that range, and a double click resets it', async (from, to) => {
    const { page } = await open(failoverReportFixture);

    await drag(page, from, to);

    const [start = NaN, end = NaN] = (await readUrlHash(page)).slice(1).split('-').map(Number);
    expect([Math.round(start / 1000), Math.round(end / 1000)]).toEqual([10, 20]);
    expect(await logTexts(page)).toEqual(['corosync: A processor failed', 'pacemaker-fenced: molly was fenced']);
    expect((await barTitles(page)).join()).not.toContain('booting');

    await page.locator('#chart').dblclick();

    expect(await shownRange(page)).toBe('0.00 s – 40.0 s');
    expect(await readUrlHash(page)).toBe('');
  });

  test('the page opens at the failed action’s output, however long the log is', async () => {
    const { page } = await open({
      ...buildCheckReportFixture(),
      judged: [],
      wrong: ['app on frederick: start failed: error'],
    });

    expect(await shownRange(page)).toBe('261.0 s – 321.0 s');
    expect((await visibleCauses(page, '#log')).join()).toMatch(/Result of start.*cannot create \/run\/slowd\/pid/s);
    expect((await visibleCauses(page, '#actions')).join()).toMatch(/app start: exit code 1 \(error\), 1.0 s.*cannot/s);

    await page.getByRole('button', { name: 'show all' }).click();

    expect(await shownRange(page)).toBe('0.00 s – 400.0 s');
    expect((await visibleCauses(page, '#log')).join()).toContain('cannot create');
  });

  test('without a failed action, the page opens at the first lost write, or else at the last line', async () => {
    const { page } = await open(failoverReportFixture);
    const { x, width } = await getBoundingBox(page, '#cause');
    expect(Math.abs(x + width / 2 - (await getAxisX(page, 10)))).toBeLessThan(60);

    const log = [...buildCheckReportFixture().log, { at: 400_000, from: 'test', text: 'no greeting' }];
    const logOnlyReport = await open({
      ...buildCheckReportFixture(),
      judged: [],
      actions: [],
      log,
      wrong: ['no greeting'],
    });
    expect(await visibleCauses(logOnlyReport.page, '#log')).toEqual([expect.stringContaining('no greeting')]);
  });

  test('a check opens with a table of all scenarios, which does not scroll', async () => {
    const { page } = await open(buildCheckReportFixture());

    expect(await page.locator('#counts').textContent()).toBe('2 failed, 1 warning, 37 passed');
    expect(await page.locator('.scenario').count()).toBe(40);
    expect(await page.locator('#judged').innerText()).toContain('rerun: lab check nginx');
    expect(await page.locator('#timeline').isVisible()).toBe(false);
    const lastRow = await getBoundingBox(page, '.scenario', 'situation 39 ');
    expect(await page.evaluate('document.documentElement.scrollHeight')).toBeGreaterThan(lastRow.y + lastRow.height);
  });

  test('a row opens its scenario’s timeline at the cause, and closes it again', async () => {
    const { page } = await open(buildCheckReportFixture());
    const row = page.getByRole('button', { name: 'nginx: stop returned 0' });

    await row.click();

    expect(await shownRange(page)).toBe('119.6 s – 128.4 s');
    expect(await page.locator('.scenario.open + tbody #chart').isVisible()).toBe(true);
    expect(await visibleCauses(page, '#log')).toEqual([expect.stringContaining('2 processes still run')]);
    expect(await page.locator('#actions').innerText()).toContain('nginx stop: exit code 0, 250 ms, called by lab');
    expect(await readUrlHash(page)).toBe('#verdict-12');

    await row.press('Enter');

    expect(await page.locator('#timeline').isVisible()).toBe(false);
  });

  test('a row shows the figures, and a bar that is split into the outage’s phases', async () => {
    const { page } = await open(buildMeasuredReportFixture());
    const getWidth = async (title: string) => (await getBoundingBox(page, `.bar [title="${title}"]`)).width;

    expect(await page.locator('#judged th').allTextContents()).toEqual([
      ...['web', 'downtime', 'stream', 'total downtime', 'failed requests', 'lost writes', ''],
    ]);
    expect(await page.locator('td.figure').allTextContents()).toEqual([
      '11.8 s',
      'writes',
      '11.8 s',
      '118 of 149',
      '0 of 30',
    ]);
    expect((await getWidth('detection 7.3 s')) / (await getWidth('fencing 2.4 s'))).toBeCloseTo(7.3 / 2.4, 1);
  });

  test('rows without figures use the whole width, and get no column titles', async () => {
    const data = buildMeasuredReportFixture();
    const warnings = ['web', 'httpd'].flatMap((service) =>
      data.judged.map((row) => ({ ...row, service, verdict: 'warning' as const, figures: undefined })),
    );

    const { page } = await open({ ...data, judged: [...warnings, ...data.judged] });

    expect(await page.locator('#counts').textContent()).toBe('2 warnings, 1 passed');
    expect(await page.locator('#judged th', { hasText: 'total downtime' }).count()).toBe(1);
    const { width } = await getBoundingBox(page, '#judged');
    expect((await page.locator('td.message').first().boundingBox())?.width).toBeGreaterThan(0.8 * width);
  });

  test('a worker’s scenario is on the same page, starts at the fault, and shows the guest as off', async () => {
    const { page } = await open(buildMeasuredReportFixture());

    await page.getByRole('button', { name: 'survives power' }).click();

    expect(await shownRange(page)).toMatch(/^-0.50 s – /);
    expect(await barTitles(page)).toEqual(
      expect.arrayContaining([
        'detection 7.3 s, 0.00 s – 7.30 s',
        'start 2.1 s, 9.70 s – 11.8 s',
        'a: off, 0.00 s – 9.70 s',
        'web on a: started, -2.00 s – 0.00 s',
      ]),
    );
    expect(await page.locator('#log b').first().textContent()).toBe('0.000');
  });

  test('the report says what was not tested', async () => {
    const { page } = await open({ ...buildMeasuredReportFixture(), notes: ['Not tested: <data>: no write client'] });

    expect(await page.locator('#notes').innerText()).toBe('Not tested: <data>: no write client');
  });

  test('a printed report has the table and its bars, but no controls', async () => {
    const { page } = await open(buildMeasuredReportFixture(), { hash: '#verdict-0' });

    await page.emulateMedia({ media: 'print' });

    expect(await page.locator('.bar span').first().isVisible()).toBe(true);
    expect(await page.locator('#chart').isVisible()).toBe(true);
    expect(await page.locator('#log:visible, input:visible, #whole-run:visible').count()).toBe(0);
  });

  test('clicking a scenario in the table or the chart shows its time range', async () => {
    const { page } = await open(buildCheckReportFixture());

    await page.getByRole('button', { name: 'app on frederick: start failed' }).click();
    expect(await shownRange(page)).toBe('299.6 s – 308.4 s');
    expect((await visibleCauses(page, '#actions')).join()).toContain('cannot create');

    await page.getByRole('button', { name: 'show all' }).click();
    await page.locator('#chart rect', { hasText: 'passed: situation 35 ' }).click();
    expect(await shownRange(page)).toBe('349.6 s – 358.4 s');
    expect(await page.locator('.scenario.open').innerText()).toContain('situation 35 ');

    await page.getByRole('button', { name: 'jump to cause' }).click();
    expect(await shownRange(page)).toBe('119.6 s – 128.4 s');
  });

  test.each([900, 1300])('chart labels do not overlap in a %i-pixel window', async (width) => {
    const { page, file } = await open({ ...buildCheckReportFixture(), clients: failoverReportFixture.clients });
    await page.setViewportSize({ width, height: 900 });

    for (const hash of ['#0-400000', '#0-40000', '#295000-330000', '#305950-306050']) {
      await page.goto('about:blank');
      await page.goto(pathToFileURL(file).href + hash);
      expect(await findOverlappingLabels(page), hash).toEqual([]);
    }
  });

  test('a fault’s line is drawn even if its label does not fit', async () => {
    const { page } = await open(buildCheckReportFixture(), { hash: '#0-400000' });

    expect(await page.locator('#drawing line').count()).toBe(40);
  });

  test('lab’s repairs are de-emphasised', async () => {
    const { page } = await open(buildCheckReportFixture(), { hash: '#0-20000' });

    expect(await page.locator('#chart .aside').allTextContents()).toEqual(['lab fault end', 'lab fault end']);
    expect(await page.locator('#log .aside span').allTextContents()).toEqual(['lab fault end', 'lab fault end']);
  });

  test('a single click does not select a range', async () => {
    const { page } = await open(failoverReportFixture);

    await drag(page, 10, 10);

    expect(await shownRange(page)).toBe('0.00 s – 40.0 s');
  });

  test.each([
    ['#11000-16000', '11.0 s – 16.0 s'],
    ['#30000-99999999999999', '30.0 s – 40.0 s'],
    ['#5000-5000', '0.00 s – 40.0 s'],
    ['#nonsense', '0.00 s – 40.0 s'],
  ])('the URL hash %s shows %s', async (hash, range) => {
    const { page } = await open(failoverReportFixture, { hash });

    expect(await shownRange(page)).toBe(range);
  });

  test('the log highlights the line for the time under the pointer', async () => {
    const { page } = await open(failoverReportFixture);

    await moveTo(page, 15);

    expect(await page.locator('#log .now span').allTextContents()).toEqual(['pacemaker-fenced: molly was fenced']);
  });

  test('search matches text and guests case-insensitively, and boot messages only on request', async () => {
    const { page } = await open(failoverReportFixture);

    await page.getByRole('searchbox').fill('FENCED');
    expect(await logTexts(page)).toEqual(['pacemaker-fenced: molly was fenced']);

    await page.getByRole('searchbox').fill('molly kernel');
    expect(await logTexts(page)).toEqual(['kernel: Linux version 6.1']);

    await page.getByLabel('hide boot messages').uncheck();
    expect(await logTexts(page)).toEqual(['kernel: Linux version 6.1', 'kernel: ACPI: bus type PCI registered']);
  });

  test.each([
    ['a finished test shows its first lines', undefined, 'line 0'],
    ['a running watch shows its last lines', true, 'line 500'],
  ] as const)('for a long log, %s, and indicates that there are more', async (_, isLive, first) => {
    const log = Array.from({ length: 1500 }, (_, at) => ({ at, from: 'molly', text: `line ${at}` }));
    const { page } = await open({ ...failoverReportFixture, passed: undefined, wrong: [], log, isLive });

    const shown = await logTexts(page);

    expect([shown[0], shown.length]).toEqual([first, 1000]);
    expect(await page.locator('#log').textContent()).toContain('Showing only 1000 lines');
  });

  test('a live watch page reloads, except during a search', async () => {
    const { page, file } = await open({ ...failoverReportFixture, isLive: true });
    writeFileSync(file, renderReportPage({ ...failoverReportFixture, isLive: true, ms: 50_000 }));

    await page.getByRole('searchbox').fill('fenced');
    await page.clock.runFor(10_000);
    expect(await page.getByRole('searchbox').inputValue()).toBe('fenced');

    await page.getByRole('searchbox').clear();
    await Promise.all([page.waitForEvent('load'), page.clock.runFor(2000)]);
    expect(await shownRange(page)).toBe('0.00 s – 50.0 s');
  });

  test('an empty recording renders without errors', async () => {
    const { page } = await open({ ...failoverReportFixture, ms: 0, lanes: [], did: [], log: [], clients: undefined });

    expect(await chartTexts(page)).toEqual(['0.00 s', 'test activity', 'guests']);
  });

  test.each([
    '</script><script>console.log(1)</script>',
    '"><img src=x onerror=console.log(1)>',
    '</title></text><image href="x"/>',
    "<!--<script> &lt; $& $' SCRIPTS",
  ])('guest output is escaped: %s', async (text) => {
    const entries = [{ at: 1000, from: text, text }];
    const spans = [{ from: 0, to: 40_000, state: 'started' } as const];
    const { page } = await open({
      ...failoverReportFixture,
      name: text,
      wrong: [text, text],
      command: text,
      versions: [text],
      labFile: text,
      guests: [text],
      lanes: [{ guest: text, resource: text, spans }],
      did: entries,
      log: entries,
      actions: [{ at: 1000, guest: text, resource: text, action: text, result: text, isFailure: true, output: text }],
      judged: [{ from: 0, to: 40_000, verdict: 'failed', message: text }],
      clients: { requests: [], troubles: [{ from: 0, to: 1000, message: text }] },
    });

    await page.getByRole('button', { name: 'show the whole run' }).click();

    expect(await page.title()).toBe(`${text} failed after 40.0 s: ${text}`);
    expect(await logTexts(page)).toEqual([text]);
    expect(await page.locator('#actions samp').textContent()).toBe(text);
    expect(await page.locator('#judged button').textContent()).toBe(text);
    // The scenario, the command, the resource's guest and the problem. The resource name may be truncated.
    expect((await chartTexts(page)).filter((shown) => shown === text).length).toBeGreaterThanOrEqual(4);
    expect(await page.locator('img, image').count()).toBe(0);
    expect(await page.locator('script').count()).toBe(2);
  });

  test('the browser blocks injected scripts', async () => {
    const html = renderReportPage(failoverReportFixture).replace(
      '</body>',
      '<script>document.title = "taken"</script></body>',
    );

    const { page, diagnostics } = await open(failoverReportFixture, { html });

    expect(await page.title()).not.toBe('taken');
    expect(diagnostics.splice(0)).toEqual([expect.stringContaining('Content Security Policy')]);
  });
});
