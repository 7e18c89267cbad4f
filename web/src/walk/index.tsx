// The walk, which the page calls "Learn gossip": seven chapters with runs and predictions, three
// stories, and then programs to write. The runs may need a login, the texts do not.
import { useEffect, useRef } from "preact/hooks";

import { route } from "../common/router";
import "../lab/lab.css";
import { Build, Library } from "./build";
import { ChapterView, type Place } from "./chapter_view";
import { kChapters } from "./chapters/all";
import { kStories, Story } from "./story/index";
import "./walk.css";

interface Part extends Place {
  name: string;
  /** The address of its last step, where Back in the next part leads. */
  end: string;
}

const part = (name: string, title: string, stepCount = 1): Part =>
  ({ name, title, href: `#/walk/${name}`, end: `#/walk/${name}/${stepCount}` });
const stories = (...names: string[]) =>
  kStories.filter(({ name }) => names.includes(name)).map(({ name, title, steps }) => part(name, title, steps.length));
const kNumbered = kChapters.map((chapter, index) => part(String(index + 1), `${index + 1}. ${chapter.title}`, chapter.steps.length));

const kParts: readonly Part[] = [
  ...kNumbered.slice(0, 1),
  ...stories("story", "five"),
  ...kNumbered.slice(1),
  ...stories("service"),
  part("build", "Build your own"),
  part("library", "Embed it in C++"),
];

function Contents({ current }: { current: string }) {
  return (
    <nav class="walk-contents" aria-label="Chapters">
      <ol>
        {kParts.map(({ name, href, title }) => (
          <li key={name}><a href={href} {...(name === current ? { "aria-current": "page" as const } : {})}>{title}</a></li>
        ))}
      </ol>
    </nav>
  );
}

function Page({ name, step }: { name: string; step: string }) {
  const at = kParts.findIndex((each) => each.name === name);
  const [before, here, after] = [kParts[at - 1], kParts[at], kParts[at + 1]];
  if (name === "build") return <Build step={step} />;
  if (name === "library") return <Library />;
  if (here === undefined || after === undefined) {
    return <><h1>No such chapter</h1><p><a href="#/walk">Begin with the first chapter</a>, or choose from the list.</p></>;
  }
  const back = before?.end ?? here.href;
  const chapter = kChapters[Number(name) - 1];
  if (chapter === undefined) return <Story key={name} name={name} step={step} before={back} next={after} />;
  const index = step === "" ? 0 : Number(step) - 1;
  if (chapter.steps[index] === undefined) {
    return <><h1>No such step</h1><p><a href={here.href}>{here.title}</a> has steps 1 to {chapter.steps.length}.</p></>;
  }
  return (
    <ChapterView key={name} chapter={chapter} here={here} index={index} before={back} after={after.href} />
  );
}

/** `chapter` is the name of a part, such as "story" or "3". */
export default function Walk({ chapter }: { chapter: string }) {
  const main = useRef<HTMLElement>(null);
  const shown = useRef(chapter);
  // The reader goes on at the beginning of the new part, also with a keyboard or a screen reader.
  useEffect(() => {
    if (shown.current === chapter) return;
    shown.current = chapter;
    window.scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [chapter]);
  return (
    <main ref={main} id="content" tabIndex={-1} class="walk">
      <div class="walk-page"><Page name={chapter} step={route.value.page === "walk" ? route.value.step : ""} /></div>
      <Contents current={chapter} />
    </main>
  );
}
