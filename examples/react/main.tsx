/** Shows the sign-in, or the app of the user who is signed in. Your app has its own login. */
import { createRoot } from 'react-dom/client';
import { App } from './app.tsx';
import { openSession } from './session.ts';

function SignIn() {
  function signIn(data: FormData) {
    localStorage.setItem('user', String(data.get('user')));
    location.reload();
  }
  return (
    <main>
      <h1>Notes</h1>
      <form className="row" action={signIn}>
        <label>
          User name
          <input name="user" pattern="[a-z0-9]{1,32}" autoCapitalize="off" required />
        </label>
        <button type="submit">Sign in</button>
      </form>
      <p className="hint">Any name of lower-case letters and digits will do. This trial has no passwords.</p>
    </main>
  );
}

// Follow a sign-in or a sign-out in another tab.
addEventListener('storage', ({ key }) => key === 'user' && location.reload());

const root = createRoot(document.getElementById('root') as HTMLElement);
const user = localStorage.getItem('user');
try {
  root.render(user === null ? <SignIn /> : <App session={await openSession(user)} />);
} catch (error) {
  root.render(<main role="alert">Your notes cannot be opened. {String(error)}</main>);
}
