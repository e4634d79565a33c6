import { CollectionLinks } from '../../components/controls.tsx';
import { linkTo } from '../../lib/router.ts';
import { getShortHostname } from '../../lib/scopes.ts';

type Props = { master: string; id: string; collections: readonly string[] };

export function MinionHeading({ master, id, collections }: Props) {
  const host = getShortHostname(id);
  return (
    <>
      <h1>
        {host}
        <small>{id.slice(host.length)}</small>
      </h1>
      <p class="facts">
        <span>
          on <a href={linkTo(['minions'], { master })}>{master}</a>
        </span>
        {collections.length > 0 && (
          <span>
            in <CollectionLinks ids={collections} />
          </span>
        )}
      </p>
    </>
  );
}
