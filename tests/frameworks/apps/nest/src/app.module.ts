import { Controller, Get, Module } from "@nestjs/common";
import { ScheduleModule } from "@nestjs/schedule";
import { AppService } from "./app.service";
import { Reports } from "./reports";

@Controller()
class AppController {
  @Get()
  hello() {
    return "Hello";
  }
}

@Module({ imports: [ScheduleModule.forRoot()], controllers: [AppController], providers: [AppService, Reports] })
export class AppModule {}
