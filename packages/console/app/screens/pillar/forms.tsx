// Forms for renaming, moving, sealing and deleting a pillar.

import { formatPillarName, isLookupPillar, toLookup } from '@colonnade/api-client/lookups';
import { toLookupPillarName } from '@colonnade/contracts/lookup-names';
import { parseEnv } from '@colonnade/contracts/pillarenv';
import { formatName, getNameWarning } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { hasPermissionOn } from '../../api/permissions.ts';
import {
  type PillarVersionView,
  relocatePillar,
  sealPillar,
  usePillarMinionCounts,
} from '../../api/pillars.ts';
import { useOtherValues } from '../../api/secrets.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { useScopeChoice } from '../../components/scope-choice.tsx';
import { showToast } from '../../components/toast.tsx';
import { markDraftsAsSecret } from '../../editor/drafts.ts';
import { useFormField } from '../../editor/form-drafts.ts';
import { usePillarRemoval } from '../../editor/removal.tsx';
import { formatCount } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { SecretUsers } from './lookups.tsx';

type FormProps = { pillar: PillarVersionView & { pid: string }; onClose: () => void };
type OtherValue = Pick<FormProps['pillar'], 'pid' | 'name' | 'hidden'>;
type Destination = Pick<PillarVersionView, 'pillarenv' | 'name'>;

export function Rename({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const lookup = toLookup(pillar);
  const title = `Rename ${formatPillarName(pillar.name)}`;
  const [text, setText] = useFormField(title, 'name', lookup?.name ?? pillar.name);
  const name = lookup && text ? toLookupPillarName({ ...lookup, name: text }) : text;
  const others = useValuesBeside(pillar);
  const destination = { pillarenv: pillar.pillarenv, name };
  const isNew = name !== '' && name !== pillar.name;
  const warning = getNameWarning(text);
  const isCovered = hasPermissionOn('pillar:write', destination);
  const successMessage = `${formatPillarName(pillar.name)} was renamed to ${formatPillarName(name)}.`;
  return (
    <ConfirmForm
      title={title}
      action="Rename"
      onConfirm={
        isNew && isCovered && others
          ? (reason) => relocateWithUndo(pillar, destination, others, reason, successMessage).then(onClose)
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
          value={text}
          onFocus={({ currentTarget }) => currentTarget.select()}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      {others && others.length > 0 && <p>Its other values here are renamed too: {formatEnvs(others)}.</p>}
      {warning && <p class="alarm">Warning: {warning}.</p>}
      {isNew && !isCovered && <p class="alarm">Your role does not cover this name.</p>}
      <ImpactSummary pillar={pillar} text="Their states must read the new name." />
    </ConfirmForm>
  );
}

export function Move({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const title = `Move ${formatPillarName(pillar.name)} from ${describeScope(pillar.pillarenv).name}`;
  const { pillarenv, field } = useScopeChoice(title, 'Move it to');
  const others = useValuesBeside(pillar);
  const [movesOthers, setMovesOthers] = useState(true);
  const destination =
    pillarenv && pillarenv !== pillar.pillarenv ? { pillarenv, name: pillar.name } : undefined;
  const isCovered = destination !== undefined && hasPermissionOn('pillar:write', destination);
  const successMessage = `${formatPillarName(pillar.name)} was moved to ${describeScope(pillarenv ?? '').name}.`;
  return (
    <ConfirmForm
      title={title}
      action="Move"
      onConfirm={
        isCovered && others
          ? (reason) =>
              relocateWithUndo(pillar, destination, movesOthers ? others : [], reason, successMessage).then(
                onClose,
              )
          : undefined
      }
      onCancel={onClose}
    >
      {field}
      {others && others.length > 0 && (
        <label class="check">
          <input type="checkbox" checked={movesOthers} onChange={() => setMovesOthers(!movesOthers)} />
          Move its other values too: {formatEnvs(others)}
        </label>
      )}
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

/** Loads a lookup secret's other values in its own scope. Undefined until they are known. */
function useValuesBeside(pillar: FormProps['pillar']): OtherValue[] | undefined {
  const { data } = useOtherValues(pillar);
  return isLookupPillar(pillar) ? data?.filter(({ pillarenv }) => pillarenv === pillar.pillarenv) : [];
}

function formatEnvs(values: readonly OtherValue[]): string {
  return values.map((value) => formatName(toLookup(value)?.env ?? 'the shared value')).join(', ');
}

function describeReach(pillarenv: string): string {
  const { name } = describeScope(pillarenv);
  if (parseEnv(pillarenv).kind === 'minion') return `Only ${name}`;
  return pillarenv === 'base' ? 'All minions' : `All minions in ${name}`;
}

async function relocateWithUndo(
  pillar: FormProps['pillar'],
  destination: Destination,
  others: readonly OtherValue[],
  reason: string,
  successMessage: string,
): Promise<void> {
  const pids = others.map(({ pid }) => pid);
  const moved = await relocatePillar(pillar, destination, reason, pids);
  showToast(successMessage, () => relocatePillar(moved, pillar, '', pids));
}

export function Seal({ pillar: opened, onClose }: FormProps) {
  const [pillar] = useState(opened);
  const save = async (reason: string) => {
    await sealPillar(pillar, reason);
    markDraftsAsSecret(pillar.name);
    showToast(`${formatPillarName(pillar.name)} is now a secret.`);
    onClose();
  };
  return (
    <ConfirmForm
      title={`Make ${formatPillarName(pillar.name)} a secret`}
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
  const removal = usePillarRemoval(pillar);
  const save = async (reason: string) => {
    const undo = await removal.remove(reason);
    showToast(`${formatPillarName(pillar.name)} was deleted from ${scope}.`, undo);
    onClose();
  };
  return (
    <ConfirmForm
      title={`Delete ${formatPillarName(pillar.name)} from ${scope}`}
      action="Delete"
      onConfirm={removal.isKnown ? save : undefined}
      onCancel={onClose}
    >
      <ImpactSummary pillar={pillar} text="They will get the value from a broader scope, if there is one." />
      {removal.consequences}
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
        <SecretUsers pid={pillar.pid} />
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
