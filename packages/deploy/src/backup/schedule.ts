// The schedules that both a systemd timer and a CronJob can express. All times are in UTC.

const WEEKDAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
const ALIASES = new Map([
  ['daily', '03:00'],
  ['weekly', 'Sun 03:00'],
]);
const TIME_PATTERN = /^(?:([a-z]{3}) )?([01]?\d|2[0-3]):([0-5]\d)$/iu;

export const SCHEDULE_FORMS = 'hourly, daily, weekly, a time in UTC such as 03:00, or Sun 03:00';

export type Schedule = {
  /** A timer's `OnCalendar`. */
  onCalendar: string;
  /** A CronJob's `schedule`, which needs `timeZone: Etc/UTC`. */
  cron: string;
  intervalHours: number;
};

export const isSchedule = (text: string): boolean => findSchedule(text) !== undefined;

/** @throws RangeError unless `isSchedule` accepts the text */
export function parseSchedule(text: string): Schedule {
  const schedule = findSchedule(text);
  if (schedule === undefined) throw new RangeError(`a schedule must be ${SCHEDULE_FORMS}`);
  return schedule;
}

function findSchedule(text: string): Schedule | undefined {
  if (text === 'hourly') return { onCalendar: '*-*-* *:00:00 UTC', cron: '0 * * * *', intervalHours: 1 };
  const [, day, hour, minute] = TIME_PATTERN.exec(ALIASES.get(text) ?? text) ?? [];
  if (hour === undefined) return undefined;
  const onCalendar = `*-*-* ${hour.padStart(2, '0')}:${minute}:00 UTC`;
  const cronTime = `${Number(minute)} ${Number(hour)} * *`;
  if (day === undefined) return { onCalendar, cron: `${cronTime} *`, intervalHours: 24 };
  const weekday = WEEKDAYS.findIndex((name) => name.toLowerCase() === day.toLowerCase());
  if (weekday < 0) return undefined;
  return {
    onCalendar: `${WEEKDAYS[weekday]} ${onCalendar}`,
    cron: `${cronTime} ${weekday}`,
    intervalHours: 7 * 24,
  };
}
