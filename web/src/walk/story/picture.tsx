// The picture of a step. Its resting state is the end of the step; story.css plays the way there.
import type { ComponentChildren } from "preact";

import { centreOf, coursesOf, kLine, listBox, zoomOf, type Course, type Stage } from "./geometry";
import type { Changing, Figure, Row, Scene } from "./scene";
import type { Life } from "./tape";

/** Draws what is now. What was before is visible until the wave that changes it has arrived. */
function Change<T>({ of, draw }: { of: Changing<T>; draw: (value: T) => ComponentChildren }) {
  if (of.wave === null) return <g>{draw(of.now)}</g>;
  return (
    <g style={{ "--wave": of.wave }}>
      {of.before !== null && <g class="story-before">{draw(of.before)}</g>}
      <g class="story-now">{draw(of.now)}</g>
    </g>
  );
}

function List({ stage, figure }: { stage: Stage; figure: Figure }) {
  const { em } = stage;
  const { x, y, width, height } = listBox(stage, figure.member, figure.rows.length);
  const middleOf = (line: number) => (0.35 + (line + 0.5) * kLine) * em;
  const drawRow = ({ name, word, tone }: Row) => (
    <g class={`story-tone-${tone}`}>
      <rect class="story-mark" x={0.35 * em} y={-0.68 * em} width={width - 0.7 * em} height={1.36 * em} rx={0.35 * em} />
      <text x={0.8 * em}>{name}</text>
      <text class="story-word" x={width - 0.8 * em}>{word}</text>
    </g>
  );
  const isBlankBefore = figure.rows.every((row) => row.before === null);
  const firstWave = Math.min(...figure.rows.map((row) => row.wave ?? 0));
  return (
    <g class={`story-list story-${figure.life.now}`} transform={`translate(${x} ${y})`}>
      <rect class="story-card" width={width} height={height} rx={0.6 * em} />
      <Change of={figure.heading} draw={(heading) => <text class="story-heading" x={0.8 * em} y={middleOf(0)}>{heading}</text>} />
      {figure.rows.length === 0 && <text class="story-blank" x={0.8 * em} y={middleOf(1)}>{figure.blank}</text>}
      {figure.rows.length > 0 && isBlankBefore && (
        <text class="story-blank story-before" style={{ "--wave": firstWave }} x={0.8 * em} y={middleOf(1)}>{figure.blank}</text>
      )}
      {figure.rows.map((row, index) => (
        <g key={row.now.name} transform={`translate(0 ${middleOf(index + 1)})`}><Change of={row} draw={drawRow} /></g>
      ))}
    </g>
  );
}

function Member({ stage, figure }: { stage: Stage; figure: Figure }) {
  const { x, y } = centreOf(stage, figure.member);
  const draw = (life: Life) => (
    <g class={`story-member story-${life}`}>
      <circle class="story-halo" r={stage.radius + 0.35 * stage.em} />
      <circle class="story-disc" r={stage.radius} />
      <text font-size={stage.em * (figure.name.length > 4 ? 1 : figure.name.length > 1 ? 1.2 : 1.8)}>{figure.name}</text>
    </g>
  );
  return <g transform={`translate(${x} ${y})`}><Change of={figure.life} draw={draw} /></g>;
}

function Line({ em, course: { arrow, path, end, angle } }: { em: number; course: Course }) {
  return (
    <g class={`story-arrow story-tone-${arrow.tone}`} style={{ "--wave": arrow.wave }}>
      <path class="story-line" d={path} pathLength={1} stroke-width={0.24 * em} />
      <path class="story-dot" d={path} pathLength={1} stroke-width={0.9 * em} />
      <g class="story-end" transform={`translate(${end.x} ${end.y}) scale(${em})`}>
        {arrow.isLost ? <path class="story-cross" d="M-.45 -.45l.9 .9m0 -.9l-.9 .9" />
          : <path transform={`rotate(${angle})`} d="M-.15 -.5L.75 0L-.15 .5z" />}
      </g>
    </g>
  );
}

function Label({ em, course: { arrow, label } }: { em: number; course: Course }) {
  return (
    <g class={`story-arrow story-label story-tone-${arrow.tone}`} style={{ "--wave": arrow.wave }}
      transform={`translate(${label.x} ${label.y})`}>
      <rect width={label.width} height={label.height} rx={0.9 * em} />
      {arrow.lines.map((line, index) => <text key={line} x={label.width / 2} y={(0.9 + index * 1.25) * em}>{line}</text>)}
    </g>
  );
}

/** A new `play` begins the motion again. Screen readers get the same in sentences. */
export function Picture({ stage, scene, play }: { stage: Stage; scene: Scene; play: string }) {
  const courses = coursesOf(stage, scene);
  return (
    <svg class="story-picture" viewBox={`0 0 ${stage.width} ${stage.height}`} font-size={stage.em} aria-hidden="true">
      <g class="story-zoom" style={{ transform: zoomOf(stage, scene) }}>
        <g key={play}>
          <g>{courses.map((course, index) => <Line key={index} em={stage.em} course={course} />)}</g>
          {scene.figures.map((figure) => (
            <g key={figure.member} class={figure.life.before === null ? "story-now" : ""} style={{ "--wave": 0 }}>
              <List stage={stage} figure={figure} />
              <Member stage={stage} figure={figure} />
            </g>
          ))}
          <g>{courses.map((course, index) => <Label key={index} em={stage.em} course={course} />)}</g>
        </g>
      </g>
    </svg>
  );
}
