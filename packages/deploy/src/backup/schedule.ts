// The schedules that both a systemd timer and a CronJob can express. All times are in UTC.

const WEEKDAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
const ALIASES = new Map([
  ['hourly', '00:00'],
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

/**
 * @param delayMinutes less than an hour
 * @throws RangeError unless `isSchedule` accepts the text
 */
export function parseSchedule(text: string, delayMinutes = 0): Schedule {
  const schedule = findSchedule(text, delayMinutes);
  if (schedule === undefined) throw new RangeError(`a schedule must be ${SCHEDULE_FORMS}`);
  return schedule;
}

function findSchedule(text: string, delayMinutes = 0): Schedule | undefined {
  const [, day, hour, minute] = TIME_PATTERN.exec(ALIASES.get(text) ?? text) ?? [];
  const weekday = WEEKDAYS.findIndex((name) => name.toLowerCase() === (day ?? 'sun').toLowerCase());
  if (hour === undefined || weekday < 0) return undefined;
  // 4 January 1970 was a Sunday.
  const time = new Date(Date.UTC(1970, 0, 4 + weekday, Number(hour), Number(minute) + delayMinutes));
  const clock = `${time.toISOString().slice(11, 19)} UTC`;
  if (text === 'hourly')
    return {
      onCalendar: `*-*-* *${clock.slice(2)}`,
      cron: `${time.getUTCMinutes()} * * * *`,
      intervalHours: 1,
    };
  const cronTime = `${time.getUTCMinutes()} ${time.getUTCHours()} * *`;
  if (day === undefined) return { onCalendar: `*-*-* ${clock}`, cron: `${cronTime} *`, intervalHours: 24 };
  return {
    onCalendar: `${WEEKDAYS[time.getUTCDay()]} *-*-* ${clock}`,
    cron: `${cronTime} ${time.getUTCDay()}`,
    intervalHours: 7 * 24,
  };
}
