/** An interval, in milliseconds since the test started. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

const formatSeconds = (ms: number) => `${(ms / 1000).toFixed(Math.abs(ms) < 10_000 ? 2 : 1)} s`;

/** Formats a range as `1.50 s – 12.0 s`, counting from `origin`. */
export const formatTimeRange = ({ from, to }: TimeRange, origin: number) =>
  `${formatSeconds(from - origin)} – ${formatSeconds(to - origin)}`;

/** The chart's shared time axis. Positions are in pixels from the chart's left edge. */
export class TimeScale {
  /** The visible time range. */
  readonly range: TimeRange;
  /** The time that is shown as 0: the selected scenario's fault, or else the start of the test. */
  readonly origin: number;
  /** The width of the whole chart. */
  readonly width: number;
  /** Where the axis starts. Row labels are drawn to its left. */
  readonly left = 150;
  /** Where the axis ends. */
  readonly right: number;

  constructor(range: TimeRange, width: number, origin = 0) {
    this.origin = origin;
    this.range = range;
    this.width = width;
    this.right = Math.max(width - 24, this.left + 1);
  }

  /** The visible duration. */
  get ms(): number {
    return this.range.to - this.range.from;
  }

  /** Returns the position of a time, clamped to the ends of the axis. */
  x(at: number): number {
    return this.left + clampFraction((at - this.range.from) / this.ms) * (this.right - this.left);
  }

  /** Returns the time at a position. This is the inverse of `x`. */
  timeAt(x: number): number {
    return this.range.from + clampFraction((x - this.left) / (this.right - this.left)) * this.ms;
  }

  /** Returns whether any part of the range is in view. */
  isVisible({ from, to }: TimeRange): boolean {
    return to >= this.range.from && from <= this.range.to;
  }
}

const clampFraction = (fraction: number) => Math.min(1, Math.max(0, fraction));
