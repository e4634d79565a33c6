import { render } from 'preact';
import { subscribeToChanges } from './api/change-stream.ts';
import { setUpDraftPersistence } from './editor/drafts.ts';
import { App } from './frame/app.tsx';
import { signInAtStart, signInByLink } from './frame/sign-in.tsx';
import { escapeAllText } from './lib/escape-text.ts';

escapeAllText();
await signInAtStart();
addEventListener('hashchange', signInByLink);
subscribeToChanges();
setUpDraftPersistence();
render(<App />, document.getElementById('app') as HTMLElement);
