// Finds the commands in colonnade.yaml that a shell accepts, but that can't be what the operator meant.
import { isMap, isScalar, parseDocument, Scalar } from 'yaml';
import { type DeployConfig, readConfigText } from './deploy-config.ts';
import type { Installation } from './installation.ts';

const COMMAND_KEYS = /^(?:notify|notify\.command|backup\.send|root_key\.(?:un)?wrap|settings\..+_COMMAND)$/u;

/** No message quotes a command, which may contain a secret. */
export const listCommandMistakes = ({ config, configFile }: Installation): string[] => [
  ...listNotifyMistakes(config),
  ...listCutCommands(readConfigText(configFile)),
];

function listNotifyMistakes({ notify }: DeployConfig): string[] {
  if (notify === undefined) return [];
  const { command, heartbeat } = notify;
  if (/^(?:false|off|no|none|null|disabled|~)$/iu.test(command))
    return ['notify would run this word as a command. To turn notifications off, remove "notify"'];
  // `true` is how to get only the heartbeat.
  if (/^(?:true|on|yes|enabled)$/iu.test(command) && !(command === 'true' && heartbeat !== undefined))
    return ['notify must be a command, such as "mail -s Colonnade ops@example.org"'];
  if (/^(?:[a-z][a-z0-9+]*:\/\/|mailto:)\S*$/iu.test(command))
    return [
      'notify is a URL, but must be a command that posts to it (docs/operate/monitoring.md#get-notified)',
    ];
  return [];
}

/** Only an unquoted value ends at `#`, and nothing tells whether the rest of its line was meant as a comment. */
function listCutCommands(text: string): string[] {
  function search(node: unknown, keys: readonly string[]): string[] {
    if (isMap(node)) return node.items.flatMap(({ key, value }) => search(value, [...keys, String(key)]));
    const name = keys.join('.');
    if (!isScalar(node) || node.type !== Scalar.PLAIN || !COMMAND_KEYS.test(name)) return [];
    const end = node.range?.[1] ?? text.length;
    if (!/^[ \t]+#/u.test(text.slice(end))) return [];
    return [
      `${name} (line ${text.slice(0, end).split('\n').length}) is cut off at "#". Move a comment to a line of its own. To keep the "#", write ">-" after the key and the command below it, with that word quoted for the shell`,
    ];
  }
  return search(parseDocument(text, { schema: 'failsafe' }).contents, []);
}
