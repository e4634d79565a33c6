import { formatPillarName, isLookupPillar, toLookup } from '@colonnade/api-client/lookups';
import { formatName } from '@colonnade/value/json';
import { useEffect } from 'preact/hooks';
import { callApi } from '../../api/client.ts';
import { useLoad, usePages } from '../../api/load.ts';
import { useTaskForPermissions } from '../../api/permissions.ts';
import { type PillarReach, type PillarVersionView, readVersions, usePillarReach } from '../../api/pillars.ts';
import { Button, ScopeLink, Time } from '../../components/controls.tsx';
import { EmergencyLabel } from '../../components/emergency-label.tsx';
import { SafeguardsSummary } from '../../components/safeguards.tsx';
import { RevealableSecret } from '../../components/secret.tsx';
import { Await } from '../../components/states.tsx';
import { ValueDiff } from '../../components/value-diff.tsx';
import { ValueView } from '../../components/value-view.tsx';
import { summarizeVersion } from '../../lib/changes.ts';
import { formatAgo, formatCount, formatDateTime } from '../../lib/format.ts';
import { toPolicyDefinitionSummary } from '../../lib/policies.ts';
import { linkTo, route, setQuery } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { isWholeSecret } from '../../lib/values.ts';
import { AccessPanel } from './access.tsx';
import { Actions } from './actions.tsx';
import { LookupDetails } from './lookups.tsx';
import { ReachedMinionList } from './reached-minions.tsx';
import { RecipientsPanel } from './recipients.tsx';

const OPERATION_LABELS = {
  create: 'created it',
  update: 'changed it',
  delete: 'deleted it',
  move: 'moved or renamed it',
  restore: 'put it back',
};

/** Shows a pillar's versions, what each one changed, and the minions that it reaches. */
export function PillarScreen({ pid }: { pid: string }) {
  const loaded = usePages((cursor, signal) => readVersions(pid, cursor, signal), [pid]);
  const { data: versions = [], loadMore } = loaded;
  const [current] = versions;
  useTaskForPermissions(current?.pillarenv);
  const { version } = route.value.query;
  const requestedIndex = versions.findIndex(({ clock }) => String(clock) === version);
  // A link may point to a version on a later page, and the diff also needs the version before that.
  useEffect(() => {
    if (version !== undefined && (requestedIndex === -1 || requestedIndex === versions.length - 1))
      loadMore?.();
  }, [loaded.data, version]);
  const index = Math.max(0, requestedIndex);
  const selected = versions[index];
  const lookup = current && toLookup(current);
  return (
    <div class="page pillar">
      <div class="title">
        <h1 class="mono">
          {formatName(lookup?.name ?? current?.name ?? 'Pillar')}{' '}
          {lookup?.env !== undefined && <small class="env">{formatName(lookup.env)}</small>}
        </h1>
        {current && (
          <p class="facts">
            <span>
              {current.op === 'delete' ? 'deleted from' : 'set for'}{' '}
              <ScopeLink pillarenv={current.pillarenv} />
            </span>
            <span>a {toPolicyDefinitionSummary(current.name, current)?.kind ?? describeKind(current)}</span>
            <a href={linkTo(['activity'], { name: current.name })}>its activity</a>
          </p>
        )}
        {current && (
          <SafeguardsSummary key={current.pillarenv} pillarenv={current.pillarenv} name={current.name} />
        )}
      </div>
      <Await loaded={loaded} subject="this pillar">
        {() =>
          current &&
          selected && (
            <div class="trio">
              <Versions versions={versions} selected={selected} loadMore={loadMore} />
              <DetailAndReach
                pid={pid}
                index={index}
                current={current}
                selected={selected}
                before={versions[index + 1]}
              />
            </div>
          )
        }
      </Await>
    </div>
  );
}

function Versions({
  versions,
  selected,
  loadMore,
}: {
  versions: PillarVersionView[];
  selected: PillarVersionView;
  loadMore?: () => void;
}) {
  return (
    <section class="versions" aria-label="Versions">
      <h2>Versions</h2>
      {versions.map((version, index) => (
        <button
          key={version.clock}
          type="button"
          aria-current={version === selected}
          onClick={() => setQuery({ version: index === 0 ? undefined : String(version.clock) })}
        >
          <b>{index === 0 ? 'Now' : `${formatCount(index, 'version')} back`}</b>
          <span>
            {version.by}, <Time at={version.at} />
            {version.emergency && ', in an emergency'}
          </span>
          <small class="mono">
            {describeRelocation(version, versions[index + 1]) ?? summarizeVersion(versions, index)}
          </small>
        </button>
      ))}
      {loadMore && (
        <Button class="is" onClick={loadMore}>
          Show older versions
        </Button>
      )}
    </section>
  );
}

function describeRelocation(version: PillarVersionView, before: PillarVersionView | undefined) {
  if (version.op !== 'move') return undefined;
  if (before === undefined) return OPERATION_LABELS.move;
  return [
    before.name !== version.name && `renamed from ${formatPillarName(before.name)}`,
    before.pillarenv !== version.pillarenv && `moved from ${describeScope(before.pillarenv).name}`,
  ]
    .filter(Boolean)
    .join(', ');
}

type VersionProps = {
  pid: string;
  current: PillarVersionView;
  selected: PillarVersionView;
  before?: PillarVersionView;
};

/** The two panels share one request, because counting a lookup secret's users reads every minion in its scope. */
function DetailAndReach({ index, ...props }: VersionProps & { index: number }) {
  const { pid, current } = props;
  const isDeleted = current.op === 'delete';
  const reach = usePillarReach(isDeleted ? undefined : pid);
  return (
    <>
      <VersionDetail key={index} {...props} reach={reach} />
      {!isDeleted && (
        <ReachedMinionList pid={pid} name={current.name} isLookup={isLookupPillar(current)} loaded={reach} />
      )}
    </>
  );
}

function VersionDetail({ pid, current, selected, before, reach }: VersionProps & { reach: PillarReach }) {
  const isInForce = selected === current && current.op !== 'delete';
  return (
    <section class="version" tabIndex={-1}>
      <h2>
        {selected.by} {OPERATION_LABELS[selected.op]}
        {selected.emergency && <EmergencyLabel proposal={selected.emergency} />}{' '}
        <small>
          {formatDateTime(selected.at)}, {formatAgo(selected.at)}
        </small>
        {selected.reason && <q>{selected.reason}</q>}
      </h2>
      <Actions pid={pid} current={current} selected={selected} before={before}>
        {before && selected.op === 'move' ? (
          <p>
            Previously, it was <b class="mono">{formatPillarName(before.name)}</b> in{' '}
            <ScopeLink pillarenv={before.pillarenv} />.
          </p>
        ) : (
          before && <ValueDiff before={before} after={selected} />
        )}
      </Actions>
      <h3>{isInForce ? 'Current value' : 'Value of this version'}</h3>
      {isInForce && isWholeSecret(current) ? (
        <RevealableSecret key={current.clock} pid={pid} pillar={current} />
      ) : (
        <ValueView
          key={selected.clock}
          holder={selected}
          pid={pid}
          findPillar={isInForce ? () => current : undefined}
          linkTarget={(target) => <ReferenceTargets {...target} />}
        />
      )}
      {isInForce && isLookupPillar(current) && (
        <LookupDetails key={pid} pid={pid} pillar={current} reach={reach} />
      )}
      {isInForce && current.is_secret && <AccessPanel pid={pid} pillarenv={current.pillarenv} />}
      {selected.is_secret && <RecipientsPanel key={pid} pid={pid} />}
    </section>
  );
}

function describeKind(version: PillarVersionView): string {
  const lookup = toLookup(version);
  if (lookup !== undefined)
    return lookup.env === undefined
      ? 'lookup secret’s shared value'
      : `lookup secret’s value for ${formatName(lookup.env)}`;
  if (version.outline === undefined) return version.is_secret ? 'secret' : 'plain value';
  return version.hidden ? 'hidden value' : 'value with markers';
}

/** Links to the possible targets of a reference. Without a specific minion, that could be any pillar with this name. */
export function ReferenceTargets({ name, path }: { name: string; path: string }) {
  const { data } = useLoad(
    (signal) => callApi('POST /pillars/search', { body: { name, limit: 5n }, signal }),
    [name],
  );
  return (
    <>
      <span class="mono">{formatName(path)}</span>
      {data?.items.map(({ pid, pillarenv }) => (
        <>
          {' · '}
          <a href={linkTo(['pillars', pid])}>{describeScope(pillarenv).short}</a>
        </>
      ))}
    </>
  );
}
