const CROSS = 'M4 4l8 8M12 4l-8 8';
const EYE =
  'M1.5 8S4 3.8 8 3.8 14.5 8 14.5 8 12 12.2 8 12.2 1.5 8 1.5 8ZM8 9.8a1.8 1.8 0 1 0 0-3.6 1.8 1.8 0 0 0 0 3.6Z';

const PATHS = {
  search: 'M7 11.5a4.5 4.5 0 1 0 0-9 4.5 4.5 0 0 0 0 9Zm3.3-1.2L14 14',
  lock: 'M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2',
  key: 'M2 4h12M2 8h12M2 12h7',
  read: 'M4 2h5l3 3v9H4zM6.5 8h3M6.5 11h3',
  reveal: EYE,
  copy: 'M5.5 5.5h8v8h-8zM3.5 10.5h-1v-8h8v1',
  previous: 'M10 3 5 8l5 5',
  next: 'M6 3l5 5-5 5',
  refused: 'M8 14A6 6 0 1 0 8 2a6 6 0 0 0 0 12ZM3.8 3.8l8.4 8.4',
  failed: CROSS,
  close: CROSS,
  soon: 'M8 2.5 14.5 13.5h-13zM8 6.5v3.2M8 11.4v.4',
  absent: 'M4 8h8',
  unknown: 'M5 5.5a3 3 0 1 1 4.3 2.7C8.5 8.6 8 9 8 10M8 13.2v.3',
  idle: 'M6 4v8M10 4v8',
  ok: 'M3 8.5 6.5 12 13 4.5',
  run: 'M5 3.5v9l7-4.5z',
  change: 'M3 13l.7-3L11 2.7 13.3 5 6 12.3 3 13Z',
  overview: 'M2.5 2.5h4.5v4.5H2.5zM9 2.5h4.5v4.5H9zM2.5 9h11v4.5h-11z',
  minions: 'M2.5 3h11v7h-11zM5.5 13h5M8 10v3',
  collections: 'M2 3h5v4H2zM9 9h5v4H9zM4.5 7v4H9',
  tokens: 'M5 13.5a2.8 2.8 0 1 0 0-5.6 2.8 2.8 0 0 0 0 5.6ZM7 8.7 13 2.7M11 4.7l2 2',
  proposals: 'M2.5 2.5h11v9h-6l-3 2.5v-2.5h-2zM5.5 7l2 2 3-4',
  activity: 'M1.5 8h3l2-5 3 10 2-5h3',
  system: 'M2 5.5 8 2l6 3.5zM2 13.5h12M4 8v3M8 8v3M12 8v3',
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg viewBox="0 0 16 16" class="icon" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
