import { formatElapsed } from '../../../util/text.ts';
import type { ScenarioFigures } from '../../verdict/measure.ts';

/** A column of the table that the terminal and the HTML report show. */
export interface FigureColumn {
  readonly title: string;
  /** Returns '' if the figure was not measured. */
  readonly format: (figures: ScenarioFigures) => string;
}

const formatShare = (part?: number, total?: number) =>
  part === undefined || total === undefined ? '' : `${part} of ${total}`;

export const figureColumns = {
  downtime: {
    title: 'downtime',
    format: ({ downtimeMs }) => (downtimeMs === undefined ? '' : formatElapsed(downtimeMs)),
  },
  failedRequests: {
    title: 'failed requests',
    format: (figures) => formatShare(figures.failedRequests, figures.requests),
  },
  lostWrites: {
    title: 'lost writes',
    format: (figures) => formatShare(figures.lostWrites, figures.acknowledgedWrites),
  },
} as const satisfies Record<string, FigureColumn>;
