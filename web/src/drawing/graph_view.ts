// The graph of members on one canvas, with mouse, touch and keys. It draws only after changes.
import { pointer, select, type Selection } from "d3-selection";
import { zoom, zoomIdentity, type D3ZoomEvent } from "d3-zoom";
import { fitCanvas } from "./canvas";
import { Layout, type LayoutMember } from "./layout";
import { graphColors, memberRadius, paintGraph, type Scene } from "./graph_painter";
import { kArrowKeys, nearest } from "./places";

/** Space around the members, in pixels, for names and marks. */
const kPadding = 34;
const kPanPixels = 40;
/** A shorter movement is a click. */
const kDragPixels = 4;
const kScaleMin = 0.05;
const kScaleMax = 12;
/** Without this limit, a few members would be too large. */
const kFitScaleMax = 3;

/** The wheel and one finger scroll the page. The graph gets them only with Ctrl, or with a second finger. */
function isForGraph(event: MouseEvent | TouchEvent): boolean {
  if ("touches" in event) return event.touches.length > 1;
  return event.type === "wheel" ? event.ctrlKey || event.metaKey : event.button === 0;
}

export interface GraphEvents {
  onHover(id: string): void;
  onSelect(id: string): void;
  onOpen(id: string): void;
}

export interface GraphContent {
  members: readonly LayoutMember[];
  links: readonly (readonly [string, string])[];
  byCoordinates: boolean;
  /** After a change of the arrangement, the whole graph is shown. */
  arrangement: string;
}

export class GraphView {
  private readonly layout = new Layout();
  private readonly zoomer = zoom<HTMLCanvasElement, unknown>().scaleExtent([kScaleMin, kScaleMax]);
  private readonly selection: Selection<HTMLCanvasElement, unknown, null, undefined>;
  private readonly context: CanvasRenderingContext2D | null;
  private readonly resizer: ResizeObserver;
  private readonly scene: Scene;
  private frame = 0;
  private isDirty = true;
  /** The reader has moved the picture, so it no longer follows the layout. */
  private isMoved = false;
  private arrangement = "";

  constructor(private readonly canvas: HTMLCanvasElement, private readonly events: GraphEvents) {
    this.context = canvas.getContext("2d", { alpha: true });
    this.scene = { layout: this.layout, camera: zoomIdentity, colors: graphColors(),
      width: 1, height: 1, hovered: -1, selected: -1 };
    this.selection = select(canvas);
    this.resizer = new ResizeObserver(() => this.resize());
    this.resizer.observe(canvas);
    this.listen();
    this.resize();
  }

  stop(): void {
    this.resizer.disconnect();
    cancelAnimationFrame(this.frame);
    this.frame = -1;
  }

  setContent(content: GraphContent): void {
    const { layout, scene } = this;
    const selected = layout.ids[scene.selected] ?? "";
    if (content.arrangement !== this.arrangement) this.isMoved = false;
    this.arrangement = content.arrangement;
    layout.setMembers(content.members);
    layout.setLinks(content.links);
    if (content.byCoordinates) layout.placeByCoordinates(content.members);
    else layout.attachLinks();
    scene.hovered = -1;
    scene.selected = selected === "" ? -1 : layout.indexOfId(selected);
    this.changed();
  }

  setColors(): void {
    this.scene.colors = graphColors();
    this.changed();
  }

  select(id: string): void {
    this.scene.selected = id === "" ? -1 : this.layout.indexOfId(id);
    this.changed();
  }

  fit(): void {
    this.isMoved = false;
    this.changed();
  }

  zoomBy(factor: number): void {
    this.isMoved = true;
    this.zoomer.scaleBy(this.selection, factor);
    this.changed();
  }

  private pan([dx, dy]: readonly [number, number]): void {
    const step = -kPanPixels / this.scene.camera.k;
    this.isMoved = true;
    this.zoomer.translateBy(this.selection, dx * step, dy * step);
  }

  private showAll(): void {
    const { width, height } = this.scene;
    const [left, top, right, bottom] = this.layout.bounds();
    const scale = Math.min((width - 2 * kPadding) / Math.max(1, right - left),
                           (height - 2 * kPadding) / Math.max(1, bottom - top), kFitScaleMax);
    this.zoomer.transform(this.selection, zoomIdentity.translate(width / 2, height / 2)
      .scale(Math.max(kScaleMin, scale)).translate(-(left + right) / 2, -(top + bottom) / 2));
  }

  private changed(): void {
    this.isDirty = true;
    if (this.frame === 0) this.frame = requestAnimationFrame(this.draw);
  }

  private readonly draw = (): void => {
    if (this.frame < 0) return;
    this.frame = 0;
    if (this.layout.advance(() => performance.now())) this.isDirty = true;
    if (!this.isDirty || this.context === null) return;
    this.isDirty = false;
    if (!this.isMoved) this.showAll();
    paintGraph(this.context, this.scene);
    if (this.layout.isMoving) this.changed();
  };

  private resize(): void {
    Object.assign(this.scene, fitCanvas(this.canvas));
    this.changed();
  }

  private listen(): void {
    const { canvas } = this;
    this.zoomer.filter(isForGraph).clickDistance(kDragPixels)
      // d3 takes Ctrl for a pinch, and would zoom by a factor of 5 for one step of a mouse wheel.
      .wheelDelta(({ deltaY }: WheelEvent) => -Math.sign(deltaY) * Math.min(0.3, Math.abs(deltaY) * 0.02))
      .on("zoom", ({ transform, sourceEvent }: D3ZoomEvent<HTMLCanvasElement, unknown>) => {
        this.scene.camera = transform;
        if (!(sourceEvent instanceof Event)) return;
        this.isMoved = true;
        this.changed();
      });
    // A double click opens a member.
    this.selection.call(this.zoomer).on("dblclick.zoom", null);
    canvas.addEventListener("pointermove", (event) => this.hover(this.memberAt(event)));
    canvas.addEventListener("click", (event) => this.choose(this.memberAt(event)));
    canvas.addEventListener("pointerleave", () => this.hover(-1));
    canvas.addEventListener("dblclick", () => this.open());
    canvas.addEventListener("keydown", (event) => this.onKey(event));
  }

  private memberAt(event: MouseEvent): number {
    const { camera } = this.scene;
    return nearest(this.layout, ...camera.invert(pointer(event, this.canvas)), (memberRadius(this.scene) + 5) / camera.k);
  }

  private hover(index: number): void {
    if (index === this.scene.hovered) return;
    this.scene.hovered = index;
    this.canvas.style.cursor = index < 0 ? "grab" : "pointer";
    this.events.onHover(this.layout.ids[index] ?? "");
    this.changed();
  }

  private choose(index: number): void {
    this.scene.selected = index;
    this.events.onSelect(this.layout.ids[index] ?? "");
    this.changed();
  }

  private open(): void {
    const id = this.layout.ids[this.scene.selected];
    if (id !== undefined) this.events.onOpen(id);
  }

  private onKey(event: KeyboardEvent): void {
    const direction = kArrowKeys[event.key];
    if (direction !== undefined) {
      if (event.shiftKey) this.pan(direction);
      else this.choose(this.layout.nextInDirection(this.scene.selected, direction));
    } else if (event.key === "+" || event.key === "=") this.zoomBy(1.25);
    else if (event.key === "-") this.zoomBy(0.8);
    else if (event.key === "0") this.fit();
    else if (event.key === "Enter") this.open();
    else if (event.key === "Escape") this.choose(-1);
    else return;
    event.preventDefault();
    this.changed();
  }
}
