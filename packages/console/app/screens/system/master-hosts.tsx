import { callApi } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { Await } from '../../components/states.tsx';
import { Table } from '../../components/table.tsx';
import { formatAgo } from '../../lib/format.ts';

/** A master's hosts, with the version of each one's module and what its setup checks found. */
export function MasterHosts({ id }: { id: string }) {
  const master = useLoad((signal) => callApi('GET /masters/:id', { params: { id }, signal }), [id]);
  const title = `Hosts of ${id}`;
  return (
    <section class="sheet spaced">
      <h2>{title}</h2>
      <Await loaded={master} subject="the hosts">
        {({ hosts }) =>
          hosts === undefined ? (
            <p class="faint">No host has reported yet. Reports come from the colonnade engine.</p>
          ) : (
            <>
              <Table
                title={title}
                rows={hosts}
                columns={{
                  Host: (host) => host.name,
                  Module: (host) => host.module_version ?? 'unknown',
                  'Last report': (host) => formatAgo(host.last_report_at),
                }}
              />
              {hosts.flatMap(({ name, findings }) =>
                findings.map(({ message }) => (
                  <p key={`${name} ${message}`}>
                    <b>{name}:</b> {message}
                  </p>
                )),
              )}
            </>
          )
        }
      </Await>
    </section>
  );
}
