// Forms for renaming, moving, sealing and deleting a pillar.
import { describeLookupRisk, isLookupPillar } from '@colonnade/api-client/lookups';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { formatName, getNameWarning } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { hasPermissionOn } from '../../api/permissions.ts';
import {
  type PillarVersionView,
  relocatePillar,
  restorePillar,
  sealPillar,
  usePillarMinionCounts,
} from '../../api/pillars.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { useScopeChoice } from '../../components/scope-choice.tsx';
import { showToast } from '../../components/toast.tsx';
import { markDraftsAsSecret } from '../../editor/drafts.ts';
import { formatCount } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { LookupWarning } from './lookups.tsx';

type FormProps = { pillar: PillarVersionView & { pid: string }; onClose: () => void };
type Destination = Pick<PillarVersionView, 'pillarenv' | 'name'>;

export function Rename({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const [name, setName] = useState(pillar.name);
  const destination = { pillarenv: pillar.pillarenv, name };
  const isNew = name !== '' && name !== pillar.name;
  const warning = getNameWarning(name);
  const isCovered = hasPermissionOn('pillar:write', destination);
  const successMessage = `${formatName(pillar.name)} was renamed to ${formatName(name)}.`;
  return (
    <ConfirmForm
      title={`Rename ${formatName(pillar.name)}`}
      action="Rename"
      onConfirm={
        isNew && isCovered
          ? (reason) => relocateWithUndo(pillar, destination, reason, successMessage).then(onClose)
          : undefined
      }
      onCancel={onClose}
    >
      <label class="reason">
        New name
        <input
          class="mono"
          autocomplete="off"
          spellcheck={false}
          value={name}
          onFocus={({ currentTarget }) => currentTarget.select()}
          onInput={({ currentTarget }) => setName(currentTarget.value)}
        />
      </label>
      {warning && <p class="alarm">Warning: {warning}.</p>}
      {isNew && !isCovered && <p class="alarm">Your role does not cover this name.</p>}
      <ImpactSummary pillar={pillar} text="Their states must read the new name." />
    </ConfirmForm>
  );
}

export function Move({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const { pillarenv, field } = useScopeChoice('Move it to');
  const destination =
    pillarenv && pillarenv !== pillar.pillarenv ? { pillarenv, name: pillar.name } : undefined;
  const isCovered = destination !== undefined && hasPermissionOn('pillar:write', destination);
  const successMessage = `${formatName(pillar.name)} was moved to ${describeScope(pillarenv ?? '').name}.`;
  return (
    <ConfirmForm
      title={`Move ${formatName(pillar.name)} from ${describeScope(pillar.pillarenv).name}`}
      action="Move"
      onConfirm={
        isCovered
          ? (reason) => relocateWithUndo(pillar, destination, reason, successMessage).then(onClose)
          : undefined
      }
      onCancel={onClose}
    >
      {field}
      {destination && !isCovered && <p class="alarm">Your role does not cover this scope.</p>}
      {destination && (
        <p class={pillar.is_secret ? 'alarm' : undefined} role="status">
          {describeReach(destination.pillarenv)} {isLookupPillar(pillar) ? 'may look up' : 'will get'} this{' '}
          {pillar.is_secret ? 'secret' : 'value'}, unless a later scope overrides it.
        </p>
      )}
      <ImpactSummary
        pillar={pillar}
        text={pillarenv === 'base' ? '' : 'Those outside the new scope lose it.'}
      />
    </ConfirmForm>
  );
}

function describeReach(pillarenv: string): string {
  const { name } = describeScope(pillarenv);
  if (parseEnv(pillarenv).kind === 'minion') return `Only ${name}`;
  return pillarenv === 'base' ? 'All minions' : `All minions in ${name}`;
}

async function relocateWithUndo(
  pillar: FormProps['pillar'],
  destination: Destination,
  reason: string,
  successMessage: string,
): Promise<void> {
  const moved = await relocatePillar(pillar, destination, reason);
  showToast(successMessage, () => relocatePillar(moved, pillar), describeLookupRisk([moved]));
}

export function Seal({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const save = async (reason: string) => {
    await sealPillar(pillar, reason);
    markDraftsAsSecret(pillar.name);
    showToast(`${formatName(pillar.name)} is now a secret.`);
    onClose();
  };
  return (
    <ConfirmForm
      title={`Make ${formatName(pillar.name)} a secret`}
      action="Seal"
      onConfirm={save}
      onCancel={onClose}
    >
      <p>Minions get the same value, but only users who may reveal secrets can read it here.</p>
      <p class="alarm">This permanently removes the plain values from its history, and cannot be undone.</p>
    </ConfirmForm>
  );
}

export function Delete({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const scope = describeScope(pillar.pillarenv).name;
  const save = async (reason: string) => {
    await restorePillar(pillar, pillar.clock, 'deleted', reason);
    showToast(`${formatName(pillar.name)} was deleted from ${scope}.`, () =>
      restorePillar(pillar, 'deleted', pillar.clock),
    );
    onClose();
  };
  return (
    <ConfirmForm
      title={`Delete ${formatName(pillar.name)} from ${scope}`}
      action="Delete"
      onConfirm={save}
      onCancel={onClose}
    >
      <ImpactSummary pillar={pillar} text="They will get the value from a broader scope, if there is one." />
      <p>Its history is kept, so you can restore it.</p>
    </ConfirmForm>
  );
}

const MAX_REFERRERS_SHOWN = 10;

/** Shows how many minions get the pillar, how they would be affected, and which pillars refer to its name. */
function ImpactSummary({ pillar, text }: { pillar: FormProps['pillar']; text: string }) {
  const { data } = usePillarMinionCounts(pillar.pid);
  const isLookup = isLookupPillar(pillar);
  if (data === undefined && !isLookup) return null;
  const { reached = 0, overridden = 0, withheld, used_by: referrers = [] } = data ?? {};
  return (
    <>
      {isLookup ? (
        <LookupWarning pid={pillar.pid} pillar={pillar} />
      ) : (
        <p>
          {reached === overridden
            ? 'No minion gets this value.'
            : `It is in force on ${withheld ? 'up to ' : ''}${formatCount(reached - overridden, 'minion')}. ${text}`}
        </p>
      )}
      {referrers.length > 0 && (
        <p class="alarm">
          These pillars refer to its name:{' '}
          {referrers.slice(0, MAX_REFERRERS_SHOWN).map((referrer) => (
            <>
              <a href={linkTo(['pillars', referrer.pid])}>
                {formatName(referrer.name)} in {describeScope(referrer.pillarenv).short}
              </a>{' '}
            </>
          ))}
          {referrers.length > MAX_REFERRERS_SHOWN && 'and more'}
        </p>
      )}
    </>
  );
}
