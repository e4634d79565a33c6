import type { ComponentChildren } from 'preact';
import { formatClock } from '../../lib/format.ts';
import { linkToView, VIEWS, type ViewId } from './views.ts';

type FrameProps = {
  view: ViewId;
  title?: string;
  checkedAt: string | undefined;
  children: ComponentChildren;
};

/** The title and the tabs that the views of the System screen share. */
export function SystemFrame({ view, title = VIEWS[view].title, checkedAt, children }: FrameProps) {
  return (
    <div class="page flowing">
      <div class="title">
        <h1>{title}</h1>
        {checkedAt && <p class="facts">checked at {formatClock(checkedAt)}</p>}
        <nav class="tools views" aria-label="System views">
          {Object.entries(VIEWS).map(
            ([id, one]) =>
              'tab' in one && (
                <a
                  key={id}
                  class="chip"
                  href={linkToView(id as ViewId)}
                  aria-current={id === view ? 'page' : undefined}
                >
                  {one.tab}
                </a>
              ),
          )}
        </nav>
      </div>
      {children}
    </div>
  );
}
