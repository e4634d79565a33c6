// `colonnade.export` makes the same guess in infra/salt/colonnade_salt/lib/export/secret_guess.py.
// Both are tested against infra/salt/test/secret-guesses.json.

// These four patterns expect keys in snake case.
const SECRET_KEY_NAME =
  /(passw(or)?d|passphrase|secret|token|credential|psk|(api|priv|private|secret|access|auth|shared)_?key)s?$|(^|_|root|bind|admin)pwd?$|(requirepass|masterauth)$/u;
const SECRET_KEY_HINT =
  /passw|passphrase|secret(?!ar)|token(?!iz)|credential|(api|private)_?key|(^|_|db)(key|pass|pepper|private)$|(auth|nonce|hash|cookie|session|key)_salt$/u;
const METADATA_KEY_SUFFIX =
  /_(file|path|dir|name|url|uri|endpoint|length|ttl|lifetime|expiry|timeout|days|policy|type|method|algorithm|header|authentication|encryption)$/u;
const NEVER_SECRET =
  /(^|_)((proxy|fastcgi|uwsgi|scgi|grpc)_pass|server_tokens|(routing|public|pub|sort|partition|shard|foreign|cache|lookup)_key)$/u;

const BOOLEAN_OR_EMPTY = /^(|none|true|false|yes|no|on|off)$/iu;
const SMALL_NUMBER = /^-?\d{1,3}$/u;
const PUBLIC_TEXT =
  /^((\/(etc|home|opt|root|run|srv|usr|var)|salt:\/)\/[\w./-]+|(ssh|ecdsa)-[\w-]+ AAAA[\w+/=]+( .*)?\n?|https?:\/\/[\w./-]+\.(asc|gpg|pub)|\d+(\.\d+){3}(\/\d+)?|-----BEGIN (CERTIFICATE|(PGP )?PUBLIC KEY( BLOCK)?)-----[\s\S]*)$/u;
/**
 * The place of a secret in Vault or another store. Without a scheme, it must be one of the usual mounts and at least
 * two more segments, or four segments with a folder such as `users`. A very long word may be the secret itself.
 */
const SECRET_STORE_PATH =
  /^(?!.*[A-Za-z0-9]{16})((kv|kv-?v?[12]|secrets?)(\/[a-z0-9_.-]+){2,}([#:?]\w+)?|(?=(.*\/)?(users|accounts|roles|creds|credentials|passwords|secrets)\/)[a-z][\w.-]*(\/[a-z][\w.-]*){3,}|((ref\+)?vault:(?=.*\/)|(sdb|op):\/\/|arn:aws:(secretsmanager|ssm):)[\w./:#?-]+)$/u;
/** The argument `key` of a mine function such as grains.get. */
const GRAIN_NAME = /^([a-z]{1,15}|ipv?[46]|ec2)([_:][a-z]{0,15}\d{0,3})*$/u;
/** Under `key`, these say which field to look at. */
const FIELD_NAME = /^(name|id|uid|user(name)?|email|host(name)?|label|title|type)$/u;
const JOB_SETTING =
  /^(function|name|seconds|minutes|hours|days|when|cron|once(_fmt)?|after|until|range|splay|offset|maxrunning|returner)$/u;
const SECRET_TEXT = /PRIVATE KEY( BLOCK)?-----|AGE-SECRET-KEY-1|^\$(\d[a-z]?|y|apr1|argon2\w*)\$/u;
/** The tokens of GitHub, GitLab, Slack and Stripe. */
const PREFIXED_TOKEN =
  /\b(gh[pousr]_[A-Za-z0-9]{20}|github_pat_[0-9]\w{20}|glpat-[\w-]{20}|xox[abprs]-[0-9]+-[\w-]{10}|[rs]k_live_[A-Za-z0-9]{20})/u;
const EMBEDDED_SECRET =
  /:\/\/(?:\{[^{}/\s]*\}|[^/\s:{])*:([^/\s@]+)@|:\/\/([0-9a-f]{16,})@|(?:password|passwd|pwd|secret|token|api_?key) ?= ?["']?([^\s"'$%{<=/;&][^\s"';&]*)|(?:^|\n)(?:requirepass|masterauth) +["']?([^\s"'$%{<][^\s"']*)|authorization["']?: ?["']?(?:bearer|basic|token) (?=[\w.~+/-]{0,20}[0-9=]|[\w.~+/-]{20})([\w.~+/=-]{8,})/giu;
/** Text that another program replaces with the secret. Forms with a default are left out, because they contain one. */
const PLACEHOLDER =
  /^(?:[$%#]\{[\w.]+(?::-|:?\?[^{}]*|:[A-Z_]+)?\}|\$\([\w.]+\)|%\(\w+\)s|%s|\{\d?\}|\$?\{\{[^{}'"]+\}\}|<%=[^%'"]+%>|\*{3,})$/u;
const VARIABLE_NAME = String.raw`(?:[A-Z_]+\d?|[A-Z][A-Z\d]*_[A-Z\d_]+|(?:[A-Za-z_. -]*[_. -]|db|api)?(?:[Pp]ass|PASS|pw|[Ss]ecret|[Tt]oken|[Kk]ey)[A-Za-z_. -]*)`;
/** A real password may have these forms too, so they count only inside other text, and with a likely variable name. */
const VARIABLE = new RegExp(
  String.raw`^(?:\$(?:env:)?${VARIABLE_NAME}|\{${VARIABLE_NAME}\}|<${VARIABLE_NAME}>|\[${VARIABLE_NAME}\]|__${VARIABLE_NAME}__|@${VARIABLE_NAME}@|%${VARIABLE_NAME}%)$`,
  'u',
);
const MAX_VARIABLE_LENGTH = 100;
const URL_WITH_TOKEN = /^https?:\/\/\S+\/(?=[A-Za-z]*\d)[A-Za-z0-9]{12}/u;
const RANDOM = /^(?=.*\d)((?=.*[A-Za-z])[A-Za-z0-9+/=]{16,}|(?=.*[a-z])(?=.*[A-Z])[^\s:]{12,})\s*$/u;

/**
 * Guesses whether a scalar is a secret.
 * @param keys the path to the scalar, starting with the pillar's name
 */
export function looksSecret(keys: readonly string[], text: string): boolean {
  if (SECRET_TEXT.test(text) || PREFIXED_TOKEN.test(text) || hasEmbeddedSecret(text)) return true;
  if (isSwitchOrPlaceholder(text)) return false;
  const snakeKeys = keys.map(snakeCase);
  const lastKey = snakeKeys.at(-1) ?? '';
  if (PUBLIC_TEXT.test(text) || SECRET_STORE_PATH.test(text) || NEVER_SECRET.test(lastKey)) return false;
  if (lastKey === 'key' && FIELD_NAME.test(text)) return false;
  if (lastKey.endsWith('authorization') && hasEmbeddedSecret(`authorization: ${text}`)) return true;
  if (snakeKeys.some((key) => key.includes('webhook')) && URL_WITH_TOKEN.test(text)) return true;
  const names = snakeKeys.filter((_, index) => !isOnlyJobName(snakeKeys, index));
  if (names.some((key) => SECRET_KEY_NAME.test(key) && !NEVER_SECRET.test(key))) return true;
  if (lastKey === 'key' && snakeKeys.includes('mine_functions') && GRAIN_NAME.test(text)) return false;
  if (SECRET_KEY_HINT.test(lastKey) && (!METADATA_KEY_SUFFIX.test(lastKey) || text.includes('\n')))
    return !SMALL_NUMBER.test(text);
  // A weak hint, such as the mapping `private-a` or the key `token_name`, counts only for random-looking text.
  const hasHint =
    lastKey.endsWith('salt') || snakeKeys.some((key) => SECRET_KEY_HINT.test(key) || key.includes('private'));
  return hasHint && RANDOM.test(text);
}

/** Whether the key leaves no doubt, as `db_password` does. */
export function namesSecret(key: string): boolean {
  return SECRET_KEY_NAME.test(snakeCase(key));
}

function hasEmbeddedSecret(text: string): boolean {
  const candidates = Array.from(text.matchAll(EMBEDDED_SECRET), ([, ...groups]) =>
    groups.find((group) => group !== undefined),
  );
  return candidates.some((password = '') => !isSwitchOrPlaceholder(password) && !isVariable(password));
}

function isSwitchOrPlaceholder(text: string): boolean {
  return BOOLEAN_OR_EMPTY.test(text) || PLACEHOLDER.test(text);
}

function isVariable(text: string): boolean {
  return text.length <= MAX_VARIABLE_LENGTH && VARIABLE.test(text);
}

function snakeCase(key: string): string {
  return key
    .replaceAll(/([a-z0-9])([A-Z])/gu, '$1_$2')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/gu, '_');
}

/** A scheduled job such as `renew_credentials` may have a secret among its arguments, but not in its settings. */
function isOnlyJobName(snakeKeys: readonly string[], index: number): boolean {
  const next = snakeKeys[index + 1];
  if (next === undefined || snakeKeys[index - 1] !== 'schedule') return false;
  return JOB_SETTING.test(next) || snakeKeys.slice(index + 1).join(':') === 'kwargs:mods';
}
