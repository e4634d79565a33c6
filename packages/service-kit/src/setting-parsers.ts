import { isIP } from 'node:net';
import { DAY_MS } from '@colonnade/contracts/time';

/**
 * Parses the value of an environment variable.
 * @throws Error that says what is wrong and what to set. It never quotes the value, which could be a misplaced secret.
 */
export type SettingParser<T> = (text: string) => T;

type Limits = { min?: number; max?: number };

/** Parses a plain integer between `min` and `max`. `unit`, such as "milliseconds", appears in error messages. */
export function wholeNumber({
  min = 0,
  max = 1_000_000_000,
  unit,
}: Limits & { unit?: string } = {}): SettingParser<number> {
  const fix = `set a whole number${unit === undefined ? '' : ` of ${unit}`} from ${min} to ${max}`;
  return (text) => {
    if (!/^\d{1,16}$/u.test(text)) throw new Error(`is not a whole number; ${fix}`);
    const value = Number(text);
    if (value < min) throw new Error(`is too small; ${fix}`);
    if (value > max) throw new Error(`is too large; ${fix}`);
    return value;
  };
}

/** `max` defaults to one day. */
export function milliseconds({ min = 0, max = DAY_MS }: Limits = {}): SettingParser<number> {
  return wholeNumber({ min, max, unit: 'milliseconds' });
}

/** `max` defaults to 366 days. */
export function seconds({ min = 0, max = 366 * 86_400 }: Limits = {}): SettingParser<number> {
  return wholeNumber({ min, max, unit: 'seconds' });
}

export function byteCount({ min = 0, max = Number.MAX_SAFE_INTEGER }: Limits = {}): SettingParser<number> {
  return wholeNumber({ min, max, unit: 'bytes' });
}

/** A port to listen on, where 0 means any free port. */
export const portNumber = wholeNumber({ max: 65_535 });

/** Parses a number greater than 0 and less than a million, with up to three decimal places. */
export const positiveNumber: SettingParser<number> = (text) => {
  const value = /^\d{1,6}(\.\d{1,3})?$/u.test(text) ? Number(text) : 0;
  if (value <= 0) throw new Error('must be a number greater than 0, such as 10 or 0.5');
  return value;
};

export const plainText: SettingParser<string> = (text) => {
  if (/[\u0000-\u001f]/u.test(text)) throw new Error('contains a control character; remove it');
  return text;
};

/** The path of a file or folder, which need not exist yet. */
export const filePath: SettingParser<string> = (text) => {
  if (text.includes('\0')) throw new Error('contains a NUL character; set a valid path');
  return text;
};

/** @param protocols in the form that `URL` uses, such as `https:` */
export function urlWithProtocol(...protocols: readonly string[]): SettingParser<string> {
  return (text) => {
    const url = URL.canParse(text) ? new URL(text) : undefined;
    if (url !== undefined && protocols.includes(url.protocol)) return text;
    throw new Error(
      `is not a valid URL for this setting; set one that begins with ${protocols.map((protocol) => `${protocol}//`).join(' or ')}`,
    );
  };
}

export const trueOrFalse: SettingParser<boolean> = (text) => oneOf(['true', 'false'])(text) === 'true';

export function oneOf<const T extends string>(choices: readonly T[]): SettingParser<T> {
  return (text) => {
    const chosen = choices.find((choice) => choice === text);
    if (chosen === undefined) throw new Error(`is not one of the choices; set ${choices.join(', or ')}`);
    return chosen;
  };
}

/** An IP address, or a network such as `10.0.0.0/8`. Names are refused, because DNS could change what they mean. */
export const networkAddress: SettingParser<string> = (text) => {
  const [address = '', bits = '0', ...rest] = text.split('/');
  const maxBits = { 0: -1, 4: 32, 6: 128 }[isIP(address)] ?? -1;
  if (rest.length === 0 && /^\d{1,3}$/u.test(bits) && Number(bits) <= maxBits) return text;
  throw new Error(
    'has an entry that is not an address or network; use a value such as 10.0.0.7 or 10.0.0.0/24',
  );
};

/** The address of a server, `host:port`. */
export const hostAndPort: SettingParser<{ host: string; port: number }> = (text) => {
  const [, host, port] = /^([\w.-]+):(\d{1,5})$/u.exec(text) ?? [];
  if (host === undefined || port === undefined) throw new Error('is not a server address; use host:port');
  return { host, port: portNumber(port) };
};

/** Parses a comma-separated list of at least `min` items, trimming spaces and skipping empty items. */
export function commaSeparated<T>(
  parseItem: SettingParser<T>,
  { min = 0 } = {},
): SettingParser<readonly T[]> {
  return (text) => {
    const items = text.split(',').map((item) => item.trim());
    const nonEmptyItems = items.filter((item) => item !== '');
    if (nonEmptyItems.length < min)
      throw new Error(`has too few entries; set at least ${min}, separated by commas`);
    return nonEmptyItems.map(parseItem);
  };
}

/** Adds a validation rule to `parse`. `message` should say what is wrong and what to set. */
export function withValidation<T>(
  parse: SettingParser<T>,
  isValid: (value: T) => boolean,
  message: string,
): SettingParser<T> {
  return (text) => {
    const value = parse(text);
    if (!isValid(value)) throw new Error(message);
    return value;
  };
}
