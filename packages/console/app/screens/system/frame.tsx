import type { ComponentChildren } from 'preact';
import { canReadEstate } from '../../api/client.ts';
import { Tabs } from '../../components/tabs.tsx';
import { formatTimeOfDay } from '../../lib/format.ts';
import { linkToView, SYSTEM_VIEWS, type ViewId } from './views.ts';

type FrameProps = {
  view: ViewId;
  title?: string;
  /** The name of a task or a service, which follows a link back to its list. */
  item?: string;
  checkedAt?: string;
  children: ComponentChildren;
};

/** The title and the tabs that the views of the System screen share. */
export function SystemFrame({
  view,
  title = SYSTEM_VIEWS[view].title,
  item,
  checkedAt,
  children,
}: FrameProps) {
  return (
    <div class="page flowing">
      <div class="title">
        <h1>
          {item && (
            <small>
              <a href={linkToView(view)}>
                {view === 'events' && !canReadEstate() ? 'Services' : SYSTEM_VIEWS[view].tab}
              </a>{' '}
              /{' '}
            </small>
          )}
          {item ?? title}
        </h1>
        {checkedAt && <p class="facts">checked at {formatTimeOfDay(checkedAt)}</p>}
        {canReadEstate() && (
          <Tabs label="System views" current={view}>
            {Object.entries(SYSTEM_VIEWS).map(([id, { tab }]) => (
              <a
                key={id}
                class="chip"
                href={linkToView(id as ViewId)}
                aria-current={id === view ? 'page' : undefined}
              >
                {tab}
              </a>
            ))}
          </Tabs>
        )}
      </div>
      {children}
    </div>
  );
}
