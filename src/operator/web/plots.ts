/**
 * Plots the numbers of the last day, in steps of ten minutes. uPlot draws on a canvas, in the page's own
 * colours.
 */
import uPlot from 'uplot';
import { element } from '#platform/web-ui';
import type { Overview, Sample } from '../status-page/overview.ts';
import { updateText } from './update.ts';

type Key = Exclude<keyof Sample, 'atMs'>;

interface Line {
  readonly key: Key;
  readonly label: string;
  /** The name of a CSS custom property that skeleton.ts defines. */
  readonly colour: string;
  readonly dash?: number[];
}

const PLOTS: readonly { readonly title: string; readonly lines: readonly Line[] }[] = [
  {
    title: 'Guesses',
    lines: [
      { key: 'guesses', label: 'guesses', colour: '--plot-blue' },
      { key: 'successes', label: 'right', colour: '--plot-orange', dash: [6, 3] },
    ],
  },
  {
    title: 'Lock-outs and refusals',
    lines: [
      { key: 'locked', label: 'lock-outs', colour: '--plot-red' },
      { key: 'refused', label: 'refused requests', colour: '--plot-teal', dash: [6, 3] },
    ],
  },
  { title: 'Waiting calls', lines: [{ key: 'waiting', label: 'waiting', colour: '--plot-purple' }] },
];

const HEIGHT = 180;
const HOUR_SECONDS = 3600;
/** The time between two samples. */
const STEP_SECONDS = 600;

/**
 * Makes the plots.
 * @returns a card for each plot, `draw` and `clear`. Call `draw` when the cards are in the page, and with new
 *   numbers. Call `clear` before it if size or colours have changed.
 */
export function makePlots(): {
  readonly cards: readonly HTMLElement[];
  readonly draw: (overview: Overview) => void;
  readonly clear: () => void;
} {
  const containers = PLOTS.map(({ title }) => ({
    title,
    place: element('div', { class: 'plot' }),
    caption: element('p', { class: 'muted small' }),
  }));
  const cards = containers.map(({ title, place: container, caption }) =>
    element('section', { class: 'card' }, element('h2', {}, title), container, caption),
  );
  let plots: readonly uPlot[] = [];
  const draw = ({ samples, takenMs, countedSinceMs = 0 }: Overview): void => {
    const isPart = takenMs - countedSinceMs < 1000 * HOUR_SECONDS;
    const span = isPart ? `Since ${timesOf([countedSinceMs / 1000], 0)}` : 'Last hour';
    plots = containers.map(({ place: container, caption }, i) => {
      const lines = PLOTS[i]?.lines ?? [];
      updateText(caption, `${span}: ${lines.map((line) => lastHour(line, samples)).join(', ')}.`);
      const plot = plots[i] ?? plotOf(lines, container);
      plot.setData([
        samples.map(({ atMs }) => atMs / 1000),
        ...lines.map(({ key }) => samples.map((sample) => sample[key])),
      ]);
      return plot;
    });
  };
  const clear = (): void => {
    for (const plot of plots) plot.destroy();
    plots = [];
  };
  return { cards, draw, clear };
}

/** Describes a plot for people who cannot see it. */
function lastHour({ key, label }: Line, samples: readonly Sample[]): string {
  const numbers = samples.slice(-6).map((sample) => sample[key]);
  return key === 'waiting'
    ? `at most ${Math.max(0, ...numbers)} ${label}`
    : `${numbers.reduce((sum, value) => sum + value, 0)} ${label}`;
}

/**
 * Formats the ticks of the time axis in the browser's locale. Minutes are shown only if the ticks need them.
 */
function timesOf(ticks: readonly number[], stepSeconds: number): string[] {
  const format = { hour: 'numeric', minute: stepSeconds < HOUR_SECONDS ? '2-digit' : undefined } as const;
  return ticks.map((seconds) => new Date(seconds * 1000).toLocaleTimeString(undefined, format));
}

/** Returns the range of the time axis, from the first sample to the last. A single sample is centred. */
function timeRange(seconds: ArrayLike<number>): [number, number] {
  const first = seconds[0] ?? Date.now() / 1000;
  const last = seconds[seconds.length - 1] ?? first;
  return first < last ? [first, last] : [last - STEP_SECONDS, last + STEP_SECONDS];
}

function plotOf(lines: readonly Line[], container: HTMLElement): uPlot {
  const colour = (name: string) => getComputedStyle(probe(name, container)).color;
  const axis = {
    stroke: colour('--muted'),
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
    font: '12px Inter, system-ui',
  };
  return new uPlot(
    {
      width: container.clientWidth,
      height: HEIGHT,
      cursor: { show: false },
      legend: { live: false },
      // Leave room for the last label of the time axis.
      padding: [8, 28, 0, 0],
      scales: {
        x: { range: ({ data: [times] }) => timeRange(times) },
        y: { range: (_, __, max) => [0, Math.max(4, max * 1.1)] },
      },
      axes: [
        {
          ...axis,
          space: 64,
          incrs: [1, 2, 3, 6, 12, 18, 36, 72].map((steps) => steps * STEP_SECONDS),
          values: (_, ticks, __, ___, step) => timesOf(ticks, step),
        },
        { ...axis, size: 44, incrs: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000] },
      ],
      series: [
        {},
        ...lines.map(({ label, colour: name, dash }) => ({
          label,
          stroke: colour(name),
          width: 2,
          ...(dash && { dash }),
          points: { show: ({ data: [times] }: uPlot) => times.length < 6 },
        })),
      ],
    },
    [[], ...lines.map(() => [])],
    container,
  );
}

/**
 * Returns a hidden element from which the colour can be read, because a canvas supports neither custom properties
 * nor light-dark().
 */
function probe(name: string, container: HTMLElement): HTMLElement {
  const made =
    container.querySelector<HTMLElement>(`[data-colour="${name}"]`) ??
    element('span', { 'data-colour': name, hidden: '' });
  made.style.color = `var(${name})`;
  container.append(made);
  return made;
}
