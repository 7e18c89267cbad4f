// "Build your own": gossip in five steps, each shown as its difference to the step before.
import { signal } from "@preact/signals";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";

import { download } from "../lab/exports";
import { kBuildSteps, kLanguages, runOf, sourceOf, type BuildStep, type Language } from "./build_steps";
import { changesOf, differenceOf, linesOf } from "./difference";
import { Listing } from "./listing";

export { Library } from "./library";

/** The choice holds for all steps. */
const language = signal<Language>("py");

function addressOf(index: number): string {
  return `#/walk/build/${index + 1}`;
}

function Words({ text }: { text: string }) {
  return <>{text.split("`").map((part, index) => (index % 2 === 0 ? part : <code key={index}>{part}</code>))}</>;
}

function Steps({ current }: { current: number }) {
  return (
    <nav class="own-steps" aria-label="Steps of the program">
      {kBuildSteps.map(({ name, title }, index) => (
        <a key={name} href={addressOf(index)} {...(index === current ? { "aria-current": "step" as const } : {})}>
          {index + 1}. {title}
        </a>
      ))}
    </nav>
  );
}

function Languages() {
  return (
    <div class="row" role="radiogroup" aria-label="Language">
      {(Object.keys(kLanguages) as Language[]).map((each) => (
        <label key={each}>
          <input type="radio" name="language" checked={language.value === each}
            onChange={() => { language.value = each; }} /> {kLanguages[each]}
        </label>
      ))}
    </div>
  );
}

function TakeFile({ name, source }: { name: string; source: string }) {
  const [said, setSaid] = useState("");
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(source);
      setSaid("Copied.");
    } catch {
      // Browsers allow the clipboard only on https and localhost.
      setSaid("The browser does not let this page copy. Download the file instead.");
    }
  };
  return (
    <div class="row own-take">
      <span class="quiet" role="status">{said}</span>
      <button type="button" onClick={() => void copy()}>Copy the file</button>
      <button type="button" onClick={() => download(name, "application/octet-stream", source)}>Download</button>
    </div>
  );
}

function Code({ step, previous }: { step: BuildStep; previous: BuildStep | undefined }) {
  const [isWhole, setWhole] = useState(false);
  const name = `${step.name}.${language.value}`;
  const source = sourceOf(step, language.value);
  const older = previous === undefined ? source : sourceOf(previous, language.value);
  const all = useMemo(() => differenceOf(older, source), [older, source]);
  const lines = isWhole || previous === undefined ? all.filter((line) => line.change !== "removed") : changesOf(all);
  const added = all.filter((line) => line.change === "added").length;
  return (
    <section class="own-code" aria-label="The code">
      <div class="row own-tools">
        <Languages />
        {previous !== undefined && (
          <label><input type="checkbox" checked={isWhole} onChange={() => setWhole(!isWhole)} /> Whole file</label>
        )}
        <TakeFile key={name} name={name} source={source} />
      </div>
      <p class="quiet">
        <code>{name}</code>: {linesOf(source).length} lines{added > 0 && `, ${added} of them new or changed`}
      </p>
      <Listing lines={lines} label={name} comment={language.value === "py" ? "#" : "//"} />
    </section>
  );
}

function Run({ step }: { step: BuildStep }) {
  const { commands, output, labLink } = runOf(step, language.value);
  return (
    <section class="own-run" aria-label="Run it">
      <h3>Run it</h3>
      <pre class="own-terminal" tabIndex={0}>
        {commands.map((command) => <kbd key={command}>{command}{"\n"}</kbd>)}
        <samp>{output}</samp>
      </pre>
      <p>{step.result}</p>
      <p><a href={`#/lab?${labLink}`}>Watch it in the lab</a>. {step.inLab}</p>
      <p><strong>Your turn.</strong> <Words text={step.exercise} /></p>
    </section>
  );
}

function Neighbours({ index }: { index: number }) {
  const [before, after] = [kBuildSteps[index - 1], kBuildSteps[index + 1]];
  return (
    <nav class="own-neighbours" aria-label="Next and previous step">
      {before === undefined ? <span /> : <a href={addressOf(index - 1)}>← {before.title}</a>}
      {after === undefined
        ? <a href="#/walk/library">Embed it in C++ →</a> : <a href={addressOf(index + 1)}>{after.title} →</a>}
    </nav>
  );
}

/** `step` is "1" to "5", or empty for the first. */
export function Build({ step }: { step: string }) {
  const index = step === "" ? 0 : Number(step) - 1;
  const found = kBuildSteps[index];
  const heading = useRef<HTMLHeadingElement>(null);
  const shown = useRef(index);
  // Keyboards and screen readers go on at the beginning of the new step.
  useEffect(() => {
    if (shown.current === index) return;
    shown.current = index;
    window.scrollTo(0, 0);
    heading.current?.focus({ preventScroll: true });
  }, [index]);
  return (
    <article class="own">
      <div class="own-head"><h1>Build your own</h1><Steps current={index} /></div>
      {found === undefined ? <p>There is no such step. There are steps 1 to {kBuildSteps.length}.</p> : (
        <>
          <div class="own-step">
            <div class="own-text">
              <h2 ref={heading} tabIndex={-1}>Step {index + 1}: {found.title}</h2>
              {found.words.map((text) => <p key={text}><Words text={text} /></p>)}
            </div>
            <Code step={found} previous={kBuildSteps[index - 1]} />
            <Run step={found} />
          </div>
          <Neighbours index={index} />
        </>
      )}
    </article>
  );
}
