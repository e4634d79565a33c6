import { render } from 'preact';
import { subscribeToChanges } from './api/change-stream.ts';
import { setUpDraftPersistence } from './editor/drafts.ts';
import { App } from './frame/app.tsx';
import { signInAtStart, signInByOneTimeLink } from './frame/sign-in.tsx';
import { installInvisibleTextEscaping } from './lib/escape-text.ts';
import { refreshRelativeTimes } from './lib/format.ts';

installInvisibleTextEscaping();
await signInAtStart();
addEventListener('hashchange', signInByOneTimeLink);
subscribeToChanges();
setInterval(refreshRelativeTimes, 15_000);
setUpDraftPersistence();
render(<App />, document.getElementById('app') as HTMLElement);
