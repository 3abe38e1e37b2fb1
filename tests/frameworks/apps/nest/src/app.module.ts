import { Controller, Get, Module } from "@nestjs/common";
import { ScheduleModule } from "@nestjs/schedule";
import { Reports } from "./reports";

@Controller()
class AppController {
  @Get()
  hello() {
    return "Hello";
  }
}

@Module({ imports: [ScheduleModule.forRoot()], controllers: [AppController], providers: [Reports] })
export class AppModule {}
