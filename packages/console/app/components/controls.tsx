import { toLookup } from '@colonnade/api-client/lookups';
import { formatName } from '@colonnade/value/json';
import type { ComponentChildren } from 'preact';
import { canCall, hasCollectionPermission, hasPermissionOn } from '../api/permissions.ts';
import { formatDateTime, formatNumber, formatShortTime } from '../lib/format.ts';
import { focusOn } from '../lib/keyboard.ts';
import type { PolicyDefinitionSummary } from '../lib/policies.ts';
import { linkTo, route, setQuery } from '../lib/router.ts';
import { describeScope } from '../lib/scopes.ts';

type ButtonProps = {
  class?: string;
  label?: string;
  disabled?: boolean;
  onClick: () => void;
  children: ComponentChildren;
};

export function Button({ label, onClick, ...rest }: ButtonProps) {
  return <button type="button" aria-label={label} title={label} onClick={() => onClick()} {...rest} />;
}

type FilterInputProps = {
  label: string;
  isDisabled?: boolean;
  /** The field of the URL's query that holds the text. A screen's second filter needs its own. */
  field?: string;
  /** Selects the list that is filtered. */
  listSelector?: string;
};

/** A filter input bound to the URL. Enter or the down arrow moves the focus to the list. */
export function FilterInput({
  label,
  isDisabled,
  field = 'q',
  listSelector = '.list.primary',
}: FilterInputProps) {
  return (
    <input
      type="search"
      class={field === 'q' ? undefined : 'secondary'}
      disabled={isDisabled}
      aria-label={label}
      placeholder={label}
      autocomplete="off"
      spellcheck={false}
      value={route.value.query[field] ?? ''}
      onInput={({ currentTarget }) => setQuery({ [field]: currentTarget.value })}
      onKeyDown={(event) => {
        if (event.key !== 'Enter' && event.key !== 'ArrowDown') return;
        event.preventDefault();
        focusOn(listSelector);
      }}
    />
  );
}

/** One of several views, selected by `show` in the URL. The default view has no ID. */
export function ViewFilterChip({ id, label, count }: { id?: string; label: string; count?: number }) {
  return (
    <button
      type="button"
      class="chip"
      aria-pressed={route.value.query.show === id}
      onClick={() => setQuery({ show: id })}
    >
      {label} {count !== undefined && <em>{formatNumber(count)}</em>}
    </button>
  );
}

/** Formatting is slow, so the tooltip is built only on hover. */
function setExactTimeTooltip({ currentTarget }: { currentTarget: HTMLTimeElement }): void {
  currentTarget.title = formatDateTime(currentTarget.dateTime);
}

export function Time({ at, format = formatShortTime }: { at: string; format?: (time: string) => string }) {
  return (
    <time dateTime={at} onPointerMove={setExactTimeTooltip}>
      {format(at)}
    </time>
  );
}

/** Shows a pillar's name. Lookup secrets, rules, directives and techniques are labeled with their kind. */
export function PillarNameLabel({
  name,
  hidden = true,
  definition,
}: {
  name: string;
  /** False for a visible pillar, which isn't a lookup secret, whatever its name. */
  hidden?: boolean;
  definition: PolicyDefinitionSummary | undefined;
}) {
  const lookup = toLookup({ name, hidden });
  if (lookup !== undefined)
    return (
      <>
        <small class="kind">secret</small> {formatName(lookup.name)}{' '}
        {lookup.env !== undefined && <small class="env">{formatName(lookup.env)}</small>}
      </>
    );
  if (definition === undefined) return formatName(name);
  return (
    <>
      <small class="kind">{definition.kind}</small> {definition.id}
    </>
  );
}

export function ScopeLink({ pillarenv }: { pillarenv: string }) {
  const { name, link } = describeScope(pillarenv);
  return link === undefined || !hasPermissionOn('estate:read', { pillarenv }) ? (
    <span>{name}</span>
  ) : (
    <a href={link}>{name}</a>
  );
}

/** Links to a generation, or to the list of them, if the user may read it. */
export function GenerationsLink({ id, children }: { id?: string; children: ComponentChildren }) {
  return canCall('GET /generations') ? (
    <a href={linkTo(['activity'], { show: 'generations', generation: id })}>{children}</a>
  ) : (
    children
  );
}

export function CollectionLinks({ ids }: { ids: readonly string[] }) {
  return ids.map((id, index) => (
    <span key={id}>
      {index > 0 && ', '}
      {hasCollectionPermission('estate:read', id) ? <a href={linkTo(['collections', id])}>{id}</a> : id}
    </span>
  ));
}

/** A button that offers to show updates. It floats, so that nothing shifts under the pointer. */
export function ShowUpdatesButton({ text, onShow }: { text: string | false; onShow: () => void }) {
  return (
    <div class="news" role="status">
      {text && <Button onClick={onShow}>{text}</Button>}
    </div>
  );
}
