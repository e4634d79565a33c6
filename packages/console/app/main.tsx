import { render } from 'preact';
import { followChanges } from './api/live.ts';
import { App } from './frame/app.tsx';
import { signInAtStart, signInByLink } from './frame/sign-in.tsx';
import { escapeAllText } from './lib/visible.ts';

escapeAllText();
await signInAtStart();
addEventListener('hashchange', signInByLink);
followChanges();
render(<App />, document.getElementById('app') as HTMLElement);
