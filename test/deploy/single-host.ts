// Installs one host with a master, a secret and a hook, and backs it up into the folder `backup`.
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { waitFor } from '@colonnade/test-support/wait-for';
import { startHosts } from './hosts.ts';
import { createOperator } from './operator.ts';
import { LONG_WAIT } from './site.ts';

/** An ssh wrapper that kills the CLI after call number $LAST of those that match $STEPS. */
const INTERRUPTING_SSH = `#!/bin/sh
PATH=\${PATH#*:} ssh "$@"; code=$?
if printf %s "$*" | grep -qE "$STEPS"; then
  echo >>calls; [ "$(wc -l <calls)" != "$LAST" ] || kill -KILL $PPID
fi
exit $code`;

export type SingleHost = Awaited<ReturnType<typeof startSingleHost>>;

export async function startSingleHost() {
  await using setup = new AsyncDisposableStack();
  const operator = setup.use(await createOperator());
  const { all, ssh } = setup.use(await startHosts(3, [], [], 1));
  const [host, spare] = all;
  await operator.writeConfig({ hosts: [host.address], ssh });
  await mkdir(operator.resolvePath('path'));
  await writeFile(operator.resolvePath('path/ssh'), INTERRUPTING_SSH, { mode: 0o755 });
  const output = await operator.run(`exec 2>&1; mkdir -p hooks.d/pillar-changed
echo '#!/bin/sh' >hooks.d/pillar-changed/10-note; chmod +x hooks.d/pillar-changed/10-note
colonnade deploy apply; . ./cli.env; colonnade deploy master salt-east
printf first | colonnade pillar create password --root --secret`);
  assert.doesNotMatch(output, /warning: this |lost-data\.md/u);
  const assertAudited = () => host.sh('zgrep -l password /var/lib/colonnade/audit-sink/audit*.log*');
  await waitFor('the audit record', assertAudited, LONG_WAIT);
  await operator.run('colonnade backup create backup');
  const resources = setup.move();
  return {
    operator,
    host,
    /** Not booted. */
    spare,
    ssh,
    assertAudited,
    async assertReveals() {
      const reveal = () => operator.run('colonnade pillar reveal password --root');
      assert.match(await waitFor('the secret', reveal, { ...LONG_WAIT, limitMs: 60_000 }), /first/u);
    },
    /** @returns false if the command succeeded with fewer than `count` such SSH calls */
    async killAfter(command: string, steps: RegExp, count = 1): Promise<boolean> {
      const { code, stderr } = await operator.attempt(
        `: >calls; export STEPS='${steps.source}' LAST=${count} PATH=$PWD/path:$PATH; ${command}`,
      );
      assert.ok(code === 0 || code === 137, stderr);
      return code !== 0;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
