// Where the manual is. The program does not contain it, and a page may not link to a local file.

export function Manual() {
  return (
    <main id="content" tabIndex={-1} class="narrow stack">
      <h1>The manual</h1>
      <section class="card">
        <h2>On the host of this daemon</h2>
        <p>The deb and rpm packages install the manual. Begin with its contents:</p>
        <pre class="command">less /usr/share/doc/grapevine/docs/README.md</pre>
        <p>A tarball has it in <code>share/doc/grapevine</code>, and the source in <code>docs</code>.</p>
      </section>
      <section class="card">
        <h2>In a browser, with a search</h2>
        <p>Run these commands in the source, and open the address that the second one prints:</p>
        <pre class="command">{"./dev site\npython3 -m http.server -b 127.0.0.1 -d build/site"}</pre>
      </section>
      <section class="card">
        <h2>Commands</h2>
        <p>This lists all commands, and <code>--help</code> explains each:</p>
        <pre class="command">grapevine help all</pre>
      </section>
    </main>
  );
}
