import { useState } from 'preact/hooks';
import { callApi, isApiErrorWithStatus } from '../../api/client.ts';
import { useLoad } from '../../api/load.ts';
import { ConfirmForm } from '../../components/confirm.tsx';
import { ActionError } from '../../components/states.tsx';
import { showToast } from '../../components/toast.tsx';

/** Runs all hooks of an event manually. The run history does not store variables, so the user reviews them first. */
export function RunHooksForm({
  event,
  subject,
  onClose,
}: {
  event: string;
  subject: string;
  onClose: () => void;
}) {
  const { data, error } = useLoad(() => prepareRun(event, subject), [event, subject]);
  const [overrides, setOverrides] = useState<Record<string, string>>({});
  if (data === undefined) return <ActionError error={error} />;
  const parameters = { ...data.parameters, ...overrides };
  const run = async () => {
    const { status, results, fault } = await callApi('POST /hooks/:event/run', {
      params: { event },
      body: { parameters },
    });
    const lastResult = results.at(-1);
    if (status === 'error')
      throw new Error(
        fault ?? `${lastResult?.hook} failed again, ${lastResult?.reason} ${lastResult?.message}`,
      );
    onClose();
    showToast(`The hooks of ${event} ran.`);
  };
  return (
    <ConfirmForm
      title={`Run ${data.hooks.join(', ')} with these variables`}
      action="Run"
      onConfirm={run}
      asksReason={false}
      onCancel={onClose}
    >
      <div class="filters">
        {data.variables.map(({ name, meaning }) => (
          <label key={name} title={meaning}>
            {name}
            <input
              type="text"
              value={parameters[name] ?? ''}
              onInput={({ currentTarget }) => setOverrides({ ...overrides, [name]: currentTarget.value })}
            />
          </label>
        ))}
      </div>
    </ConfirmForm>
  );
}

async function prepareRun(event: string, subject: string) {
  const { hooks = [], parameters: variables = [] } =
    (await callApi('GET /hooks')).items.find((hookEvent) => hookEvent.event === event) ?? {};
  const defaults = {
    COLONNADE_EVENT_ID: 'by-hand',
    COLONNADE_EVENT_TIME: new Date().toISOString(),
    COLONNADE_EVENT_CLOCK: '',
    ...(await readMinionVariables(subject)),
  };
  const applicable = Object.entries(defaults).filter(([name]) =>
    variables.some((variable) => variable.name === name),
  );
  return { hooks: hooks.map(({ name }) => name), variables, parameters: Object.fromEntries(applicable) };
}

async function readMinionVariables(subject: string): Promise<Record<string, string>> {
  const [, master, id] = /\/masters\/([^/]+)\/minions\/([^/]+)/u.exec(subject) ?? [];
  if (master === undefined || id === undefined) return {};
  const inventory = await callApi('GET /masters/:master/minions/:id/inventory', {
    params: { master, id },
  }).catch((error) => (isApiErrorWithStatus(error, 404) ? undefined : Promise.reject(error)));
  const { hostname, agent_type, os, ips, roles } = inventory?.facts ?? {};
  return {
    RUDDER_NODE_ID: id,
    RUDDER_NODE_HOSTNAME: hostname || id,
    RUDDER_NODE_POLICY_SERVER_ID: master,
    RUDDER_AGENT_TYPE: agent_type || 'salt',
    RUDDER_NODE_OS_NAME: os?.name ?? '',
    RUDDER_NODE_OS_VERSION: os?.version ?? '',
    RUDDER_NODE_OS_SP: os?.service_pack ?? '',
    RUDDER_NODE_OS_STRING: os?.string ?? '',
    RUDDER_NODE_IPS: ips?.join(' ') ?? '',
    RUDDER_NODE_ROLES: roles?.join(',') ?? '',
  };
}
