import type { ExplainedPolicies } from '@colonnade/contracts';
import { linkTo, route } from '../../lib/router.ts';

type DirectiveUse = ExplainedPolicies['order'][number]['directives'][number];

/** Lists a minion's policies in the order in which they run. Each name links to the pillar that defines it. */
export function Policies({ order, ignored }: ExplainedPolicies) {
  return (
    <div class="feed policies">
      <h2>
        Policies <small>in the order in which they run</small>
      </h2>
      <ol>
        {order.map(({ id, technique, error, directives, discarded }) => (
          <li key={id}>
            <h3 class="mono">
              {technique ? <KeyLink name={`technique/${technique}`} text={technique} /> : id}
            </h3>
            {error && <p class="alarm">Does not run: {error}</p>}
            {directives.map((use) => (
              <Directive key={use.directive} {...use} runs={!error} />
            ))}
            {discarded.map((use) => (
              <Directive key={`${use.rule} ${use.directive}`} {...use} />
            ))}
          </li>
        ))}
      </ol>
      {ignored.map(({ name, reason }) => (
        <p key={name} class="faint">
          <KeyLink name={name} text={name} /> is ignored: {reason}
        </p>
      ))}
    </div>
  );
}

function Directive({
  directive,
  directive_name,
  rule,
  rule_name,
  priority,
  reason,
  runs,
}: DirectiveUse & { reason?: string; runs?: boolean }) {
  return (
    <p class={runs ? 'use won' : 'use faint'}>
      {/* The priority is missing only if the minion does not have the directive. */}
      {priority === undefined ? (
        directive_name
      ) : (
        <KeyLink name={`directive/${directive}`} text={directive_name} />
      )}{' '}
      by the rule <KeyLink name={`rule/${rule}`} text={rule_name} />
      {priority !== undefined && `, priority ${priority}`}
      {reason && `. Discarded: ${reason}`}
    </p>
  );
}

function KeyLink({ name, text }: { name: string; text: string }) {
  const { path, query } = route.value;
  return <a href={linkTo(path, { ...query, show: undefined, q: name, key: name })}>{text}</a>;
}
