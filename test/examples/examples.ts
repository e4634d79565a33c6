// The examples in the help of all commands, grouped by what they need.
import { COMMANDS } from '../../packages/cli/src/index.ts';

function groupOf(example: string) {
  if (/^(?:colonnade )?(?:deploy|doctor|backup)\b/u.test(example)) return 'onHosts';
  return /^(?:colonnade )?tls |tls-rotator/u.test(example) ? 'withKubernetes' : 'onOneStack';
}

const all = COMMANDS.flatMap(({ examples }) => examples.map(([line]) => line));

export const { onHosts = [], withKubernetes = [], onOneStack = [] } = Object.groupBy(all, groupOf);
