// A canvas that follows its CSS size and the device pixel ratio.
import { useEffect, useRef } from "preact/hooks";
import type { RefObject } from "preact";
import { effect } from "@preact/signals";
import type { Size } from "./lane_canvas.ts";

/** Draws on a canvas. It is called again, at most once a frame, when a signal that it has read or the size changes. */
export type Draw = (context: CanvasRenderingContext2D, size: Size) => void;

/** Returns a canvas ref, and redraws the canvas reactively. */
export function useCanvas(draw: Draw): RefObject<HTMLCanvasElement | null> {
  const ref = useRef<HTMLCanvasElement>(null);
  useEffect(() => {
    const canvas = ref.current;
    const context = canvas?.getContext("2d") ?? null;
    if (canvas === null || context === null) return;
    const painter = new Painter(draw, canvas, context);
    return () => painter.stop();
  }, []);
  return ref;
}

class Painter {
  readonly #observer: ResizeObserver;
  #size: Size = { width: 0, height: 0 };
  #frame = 0;
  #unsubscribe = (): void => {};

  readonly #draw: Draw;
  readonly #canvas: HTMLCanvasElement;
  readonly #context: CanvasRenderingContext2D;

  constructor(draw: Draw, canvas: HTMLCanvasElement, context: CanvasRenderingContext2D) {
    this.#draw = draw;
    this.#canvas = canvas;
    this.#context = context;
    // Read the size only when it changes, because reading it forces a layout.
    this.#observer = new ResizeObserver(() => {
      this.#fit();
      this.#scheduleRedraw();
    });
    this.#observer.observe(canvas);
    this.#fit();
    this.#paint();
  }

  stop(): void {
    this.#unsubscribe();
    this.#observer.disconnect();
    cancelAnimationFrame(this.#frame);
  }

  #scheduleRedraw(): void {
    if (this.#frame === 0) this.#frame = requestAnimationFrame(() => this.#paint());
  }

  #paint(): void {
    this.#frame = 0;
    this.#unsubscribe();
    let first = true;
    this.#unsubscribe = effect(() => {
      // The first run draws and subscribes to signals. A later change only schedules a redraw.
      if (first) this.#draw(this.#context, this.#size);
      else this.#scheduleRedraw();
      first = false;
    });
  }

  #fit(): void {
    const canvas = this.#canvas;
    const { clientWidth: width, clientHeight: height } = canvas;
    const scale = globalThis.devicePixelRatio ?? 1;
    const w = Math.round(width * scale);
    const h = Math.round(height * scale);
    if (canvas.width !== w || canvas.height !== h) {
      canvas.width = w;
      canvas.height = h;
    }
    this.#context.setTransform(scale, 0, 0, scale, 0, 0);
    this.#size = { width, height };
  }
}
