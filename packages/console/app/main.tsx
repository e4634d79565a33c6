import { render } from 'preact';
import { followChanges } from './api/live.ts';
import { keepDrafts } from './editor/drafts.ts';
import { App } from './frame/app.tsx';
import { signInAtStart, signInByLink } from './frame/sign-in.tsx';
import { escapeAllText } from './lib/visible.ts';

escapeAllText();
await signInAtStart();
addEventListener('hashchange', signInByLink);
followChanges();
keepDrafts();
render(<App />, document.getElementById('app') as HTMLElement);
