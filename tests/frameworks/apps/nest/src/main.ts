import { NestFactory } from "@nestjs/core";
import { AppModule } from "./app.module";
import { Reports } from "./reports";

async function bootstrap() {
  const app = await NestFactory.create(AppModule);
  await app.listen(Number(process.env.PORT), "127.0.0.1");
  app.enableShutdownHooks();
  app.get(Reports).start();
}
void bootstrap();
