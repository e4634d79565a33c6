import type { CollectionRule, RulePreview } from '@colonnade/contracts';
import { formatName, type Value } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { type Collection, saveMembershipRule } from '../../api/fleet.ts';
import { useLoad } from '../../api/load.ts';
import { useIsHeldByProtection } from '../../api/safeguards.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { Button } from '../../components/controls.tsx';
import { Modal } from '../../components/modal.tsx';
import { showToast } from '../../components/toast.tsx';
import { useFormField } from '../../editor/form-drafts.ts';
import { useDebounced } from '../../lib/debounced.ts';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { isSameValue } from '../../lib/values.ts';
import { BrokenReferenceCheckNotice, checkRuleForBrokenReferences } from './references.tsx';
import { RuleGroup } from './rule-form.tsx';
import { describeRule, parseRuleDraft, toRuleDraft, usesInventory } from './rules.ts';

const MAX_MINIONS_SHOWN = 12;

/** Edits a collection's membership rule. The rule can be saved once its matching minions are shown. */
export function MembershipRuleDialog({
  collection,
  onClose,
}: {
  collection: Collection;
  onClose: () => void;
}) {
  const { id } = collection;
  const stored = collection.rule as CollectionRule | undefined;
  const title = `Membership rule for ${formatName(id)}`;
  const [draft, setDraft] = useFormField(title, 'rule', toRuleDraft(stored));
  const parsed = useMemo(() => parseRuleDraft(draft), [draft]);
  const { rule, problem } = parsed;
  const debounced = useDebounced(parsed);
  const preview = useLoad(
    (signal) => {
      if (debounced.problem !== undefined) return undefined;
      const body = { rule: debounced.rule ?? null };
      return callApi('POST /collections/:id/rule/preview', { params: { id }, body, signal });
    },
    [debounced],
  );
  const isCurrent = debounced === parsed && !preview.isStale;
  const matches = isCurrent ? preview.data : undefined;
  const dryRun = useLoad((signal) => matches && checkRuleForBrokenReferences(id, matches, signal), [matches]);
  const isHeld = useIsHeldByProtection('any');
  const isChanged = rule !== stored && !isSameValue(rule as Value, stored as Value);
  const save = async (reason: string) => {
    const saved = await saveMembershipRule(collection, rule, reason);
    showToast(`The rule for ${formatName(id)} was ${rule ? 'saved' : 'removed'}.`, () =>
      saveMembershipRule(saved, stored),
    );
    onClose();
  };
  const clearButton = stored && draft.parts.length > 0 && (
    <Button onClick={() => setDraft({ ...draft, parts: [] })}>Remove all conditions</Button>
  );
  return (
    <Modal label={title} onClose={onClose}>
      <ConfirmForm
        title={title}
        action={stored && draft.parts.length === 0 ? 'Remove the rule' : 'Save'}
        isHeld={isHeld}
        onConfirm={isChanged && matches && !dryRun.isStale ? save : undefined}
        onCancel={onClose}
        otherButton={clearButton}
      >
        <p class="faint">
          {stored ? `Now: ${describeRule(stored)}` : 'Every minion that satisfies the rule is a member.'}
        </p>
        <RuleGroup draft={draft} onChange={setDraft} />
        <small class="faint">
          In a pattern, * matches any number of characters and ? matches one. “Is like” ignores case, as Salt
          does.{' '}
          {usesInventory(draft) &&
            'Anyone who can send inventories controls which minions join and get the secrets.'}
        </small>
        {matches?.warnings?.map((warning) => (
          <p key={warning}>Warning: {warning}.</p>
        ))}
        <div class="outlook" role="status" aria-busy={!isCurrent}>
          {problem !== undefined ? (
            <p>{problem}</p>
          ) : preview.error ? (
            <p class="alarm">Could not preview this rule: {preview.error.message}.</p>
          ) : (
            preview.data && <Matches {...preview.data} />
          )}
        </div>
        {matches && <BrokenReferenceCheckNotice dryRun={dryRun} />}
      </ConfirmForm>
    </Modal>
  );
}

function Matches({ matching, joining, leaving }: RulePreview) {
  return (
    <>
      <MinionSummary label="The rule matches" {...matching} />
      {joining.count > 0 && <MinionSummary class="is" label="Saving adds" {...joining} />}
      {leaving.count > 0 && <MinionSummary class="was" label="Saving removes" {...leaving} />}
      {joining.count + leaving.count === 0 && <p>No minion would join or leave.</p>}
    </>
  );
}

type MinionSummaryProps = RulePreview['matching'] & { label: string; class?: string };

function MinionSummary({ label, count, minions, ...rest }: MinionSummaryProps) {
  return (
    <p {...rest}>
      <b>
        {label} {formatCount(count, 'minion')}
        {count > 0 ? ': ' : '.'}
      </b>
      {minions.slice(0, MAX_MINIONS_SHOWN).map(formatName).join(', ')}
      {count > MAX_MINIONS_SHOWN && ` and ${formatNumber(count - MAX_MINIONS_SHOWN)} more`}
    </p>
  );
}
