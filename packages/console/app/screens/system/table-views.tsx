// The views that consist of a few plain tables.
import type { HealthReport } from '@colonnade/contracts';
import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Await } from '../../components/states.tsx';
import { TableCard } from '../../components/table.tsx';
import { formatNumber } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { MasterHosts } from './master-hosts.tsx';
import { StatusBadge } from './status-badge.tsx';
import { linkToView } from './views.ts';

type Props = { report: HealthReport };

export function MastersView({ report, selectedId }: Props & { selectedId: string | undefined }) {
  const counts = useLoad((signal) => callApi('GET /counts', { signal }), []);
  const { last_served_at: _, ...states } = report.minions ?? {};
  return (
    <Await loaded={counts} subject="the masters">
      {({ masters }) => (
        <div class="sheets">
          <TableCard
            title="Masters"
            rows={masters}
            columns={{
              Master: ({ id }) => <a href={linkToView('masters', id)}>{id}</a>,
              Minions: (master) => formatNumber(master.minions),
            }}
          />
          {masters[0] && <MasterHosts key={selectedId} id={selectedId ?? masters[0].id} />}
          <TableCard
            title="Minions"
            rows={Object.entries<number>(states)}
            empty="Their states are unknown."
            columns={{
              State: ([state]) => <a href={linkTo(['minions'], { state })}>{state}</a>,
              Minions: ([, count]) => formatNumber(count),
            }}
          />
          <Members report={report} kinds={['Redis', 'Sentinel']} />
        </div>
      )}
    </Await>
  );
}

export function KmsKeysView() {
  const keys = useLoad((signal) => callApi('GET /keys', { signal }), []);
  return (
    <Await loaded={keys} subject="the keys">
      {({ items }) => (
        <div class="sheets">
          <TableCard
            title="Encryption and signing keys"
            rows={items}
            columns={{
              Key: (key) => key.name,
              Version: (key) => key.version,
              State: (key) => key.state,
              Values: (key) => formatNumber(key.values),
            }}
          />
        </div>
      )}
    </Await>
  );
}

export function NatsStreamsView({ report: { streams, readers } }: Props) {
  return (
    <div class="sheets">
      <TableCard
        title="Streams"
        rows={streams}
        empty="Unknown."
        columns={{
          Stream: (stream) => stream.name,
          Messages: (stream) => formatNumber(stream.messages),
          Used: ({ bytes, max_bytes: maxBytes }) =>
            maxBytes > 0 ? `${Math.round((100 * bytes) / maxBytes)} %` : 'no limit',
        }}
      />
      <TableCard
        title="Readers"
        rows={readers}
        empty="Unknown."
        columns={{
          Stream: (reader) => reader.stream,
          Reader: (reader) => reader.name,
          Waiting: (reader) => formatNumber(reader.waiting),
        }}
      />
    </div>
  );
}

export function EstateStoreView({ report }: Props) {
  return (
    <div class="sheets">
      <Members report={report} kinds={['MongoDB']} />
      <section class="sheet">
        <h2>Go to</h2>
        <p>
          <a href={linkTo(['activity'], { show: 'pillars' })}>The pillars that changed in the last day</a>
        </p>
        <p>
          <a href="../docs" target="_blank" rel="noopener">
            The HTTP API’s reference
          </a>
        </p>
      </section>
    </div>
  );
}

function Members({ report, kinds }: Props & { kinds: readonly string[] }) {
  const members = report.members?.filter(({ kind }) => kinds.includes(kind)) ?? [];
  if (members.length === 0) return null;
  return (
    <TableCard
      title="Servers"
      rows={members}
      columns={{
        Server: (member) => `${member.kind} ${member.address}`,
        State: ({ fault }) =>
          fault === null ? (
            <StatusBadge tone="working" />
          ) : (
            <StatusBadge tone="failing" text={`It ${fault}`} />
          ),
      }}
    />
  );
}
