// Settings reach the pods inside Secrets, so reviewers get a summary that is safe to commit.
import { createHmac } from 'node:crypto';
import path from 'node:path';
import { HOOKS_DIR_NAME, readTextFiles } from '../../config/operator-files.ts';
import { listMasterIds } from '../../config/redis.ts';
import type { Installation } from '../../installation.ts';
import { SERVICES } from '../../parts.ts';
import { toYaml } from '../../text.ts';
import { listJobs } from './job-folders.ts';

const HEADER = '# A summary of colonnade.yaml and its files, for reviewers. Editing it has no effect.\n';

/** Any setting may hold a secret, even a number, so a value is shown only if the name says that it is harmless. */
const HARMLESS_NAME =
  /_(?:MS|S|DAYS|VERSIONS|BYTES|MIB|PORT|FILE|LEVEL|MODE|FORMAT|CONCURRENCY|BURST|PER_[A-Z]+|MAX_?(?:AGE|SIZE|BACKUP))$|^(?:TRUSTED_PROXIES|PILLARENV_POLICY|SECRET_WRITERS)$/u;
/** A hook's own variable can have such a name too, so the value must be a number, addresses, a word or a path. */
const HARMLESS_VALUE = /^(?:\d{1,12}|\d{1,3}\.[\d./, ]+|[a-z-]{1,16}|\/[a-z\d/._-]+)$/u;

export function renderRedactedConfigSummary(site: Installation): string {
  const { config, secrets, dir } = site;
  // The digest is keyed, because a PIN could be guessed from a plain one.
  const redact = (text: string) =>
    `hidden ${createHmac('sha256', secrets.nkey('operator').seed).update(text).digest('hex').slice(0, 12)}`;
  const redactSetting = ([name, value]: [string, string]) => [
    name,
    (HARMLESS_NAME.test(name) && HARMLESS_VALUE.test(value)) || ['true', 'false'].includes(value)
      ? value
      : redact(value),
  ];
  const { root_key, mongodb, backup, notify } = config;
  const settings = Object.entries(config.settings).map(([service, variables]) => [
    service,
    Object.fromEntries(Object.entries(variables).map(redactSetting)),
  ]);
  const files = [HOOKS_DIR_NAME, ...[...SERVICES, ...listJobs(site)].map((name) => `files/${name}`)].flatMap(
    (folder) =>
      readTextFiles(path.join(dir, folder)).map(({ name, text, mode }) => [
        `${folder}/${name}`,
        redact(mode + text),
      ]),
  );
  const summary = {
    ...config,
    mongodb: mongodb && redact(mongodb),
    root_key: root_key && {
      ...root_key,
      wrap: redact(root_key.wrap ?? ''),
      unwrap: redact(root_key.unwrap ?? ''),
    },
    backup: backup && { ...backup, send: backup.send && redact(backup.send) },
    notify: notify && {
      command: redact(notify.command),
      heartbeat: notify.heartbeat && redact(notify.heartbeat),
    },
    settings: Object.fromEntries(settings),
    files: Object.fromEntries(files),
    masters: listMasterIds(secrets),
  };
  return HEADER + toYaml(summary);
}
