import type { ProgramResult } from '../call.ts';

/** The column in which initscripts print OK or FAILED. The line ends with a carriage return. */
const statusColumn = 60;

const okLabel = '[  OK  ]\r\n';
const failedLabel = '[FAILED]\r\n';

/** Formats an init script's output line, ending in OK or FAILED. */
export function formatInitStatusLine(text: string, succeeded: boolean): string {
  return `${text.padEnd(text.includes('\n') ? 0 : statusColumn - 1)} ${succeeded ? okLabel : failedLabel}`;
}

/**
 * Collects the output of cman's init script. cman 2 prints `done` or `failed` per stage and OK or FAILED at the
 * end, whereas cman 3 prints OK or FAILED per stage.
 */
export class InitScriptOutput {
  readonly #hasStatusPerStage: boolean;
  #text: string;
  #failed = false;

  constructor(title: string, major: number) {
    this.#hasStatusPerStage = major >= 6;
    this.#text = `${title}: \n`;
  }

  get text(): string {
    return this.#text;
  }

  /**
   * Appends a stage's outcome.
   * @param error - the error message, if the stage failed
   * @returns whether to continue
   */
  addStage(name: string, error?: string): boolean {
    const succeeded = error === undefined;
    const head = `   ${name}... `;
    if (this.#hasStatusPerStage)
      this.#text += succeeded
        ? formatInitStatusLine(head.trimEnd(), true)
        : `${head}${error}\n${formatInitStatusLine('', false)}`;
    else if (succeeded) this.#text += `${head}done\n`;
    else this.#text += `${head}failed\n${error === '' ? '' : `${error}\n`}`;
    this.#failed ||= !succeeded;
    return succeeded;
  }

  add(text: string): void {
    this.#text += text;
  }

  toResult(seconds?: number): ProgramResult {
    const stdout = this.#hasStatusPerStage ? this.#text : this.#text + formatInitStatusLine('', !this.#failed);
    return { code: this.#failed ? 1 : 0, stdout, ...(seconds === undefined ? {} : { seconds }) };
  }
}
