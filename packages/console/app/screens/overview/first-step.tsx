import type { HealthReport } from '@colonnade/contracts';
import { hasPermission } from '../../api/client.ts';
import { linkTo } from '../../lib/router.ts';
import { getPartHealth, PART_DESCRIPTIONS } from '../system/parts.ts';
import { linkToView } from '../system/views.ts';

/** Offers the first step until a Salt master is registered. */
export function RegisterFirstMasterPrompt({ report }: { report: HealthReport | undefined }) {
  if (report === undefined || getPartHealth(report, 'masters').state !== 'absent') return null;
  return (
    <div class="sheets single">
      <section class="sheet spaced" aria-label="Get started">
        <h2>Get started</h2>
        <p>
          {hasPermission('master:write')
            ? PART_DESCRIPTIONS.masters.setup?.instructions
            : 'Ask an admin to register a Salt master with this command.'}
        </p>
        <code class="command">{PART_DESCRIPTIONS.masters.setup?.command}</code>
        <p>
          Its minions appear when they first ask for their pillar. Meanwhile, you can{' '}
          <a href={linkTo(['collections'])}>create a pillar</a>,{' '}
          <a href={linkToView('events')}>connect one of your own services</a> or{' '}
          <a href={linkToView('diagram')}>see what is running</a>.
        </p>
      </section>
    </div>
  );
}
