/** Line drawings on a grid of 24. The words beside one always say the same. */

const PATHS = {
  shield: 'M12 3l7.5 3v5.5c0 4.5-3 7.9-7.5 9.5-4.5-1.6-7.5-5-7.5-9.5V6zM9 12l2.2 2.2L15.2 10',
  lock: 'M7 10.5h10a2 2 0 0 1 2 2V18a2 2 0 0 1-2 2H7a2 2 0 0 1-2-2v-5.5a2 2 0 0 1 2-2zM8 10.5V8a4 4 0 0 1 8 0v2.5M12 14.5V16',
  keypad:
    'M6 5h1v1H6zM11.5 5h1v1h-1zM17 5h1v1h-1zM6 11.5h1v1H6zM11.5 11.5h1v1h-1zM17 11.5h1v1h-1zM6 18h1v1H6zM11.5 18h1v1h-1zM17 18h1v1h-1z',
  paper: 'M14 3H7a2 2 0 0 0-2 2v14a2 2 0 0 0 2 2h10a2 2 0 0 0 2-2V8zM14 3v5h5M9 13h6M9 17h4',
  key: 'M8 11.5a4.25 4.25 0 1 0 .01 0zM11.2 12.7L20 4M16.5 7.5l3 3M14 10l2 2',
  person: 'M12 4a3.75 3.75 0 1 0 .01 0zM4.5 20a7.5 5.5 0 0 1 15 0',
  up: 'M12 15V4M7.5 8.5L12 4l4.5 4.5M4 15v3a2 2 0 0 0 2 2h12a2 2 0 0 0 2-2v-3',
  down: 'M12 4v11M7.5 10.5L12 15l4.5-4.5M4 15v3a2 2 0 0 0 2 2h12a2 2 0 0 0 2-2v-3',
  clock: 'M12 3a9 9 0 1 0 .01 0zM12 7.5V12l3 2',
  check: 'M5 12.5l4.5 4.5L19 7.5',
  alert: 'M12 4l9 15.5H3zM12 10v4.5M12 17v.1',
  back: 'M14.5 6l-6 6 6 6',
  more: 'M9.5 6l6 6-6 6',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
