export const dynamic = "force-static";
export const GET = () => new Response("The build runs this route, but not the job.");
