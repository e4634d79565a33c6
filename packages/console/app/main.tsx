import { render } from 'preact';
import { subscribeToChanges } from './api/live.ts';
import { setUpDraftPersistence } from './editor/drafts.ts';
import { App } from './frame/app.tsx';
import { signInAtStart, signInByLink } from './frame/sign-in.tsx';
import { escapeAllText } from './lib/visible.ts';

escapeAllText();
await signInAtStart();
addEventListener('hashchange', signInByLink);
subscribeToChanges();
setUpDraftPersistence();
render(<App />, document.getElementById('app') as HTMLElement);
