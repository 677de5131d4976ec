package bench;

import jakarta.servlet.http.HttpSession;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Pages that use some of a session's ten attributes. Each is a list of objects. */
@SpringBootApplication
@RestController
public class Pages {
    /** It takes about 50 bytes. */
    private record Line(String article, int count) implements Serializable { }

    @GetMapping("/fill")
    String fill(HttpSession session, int lines) {
        for (int i = 0; i < 10; i++) {
            List<Line> list = new ArrayList<>();
            while (list.size() < lines) {
                list.add(new Line(UUID.randomUUID().toString(), 1));
            }
            session.setAttribute("list" + i, list);
        }
        return "ok";
    }

    @GetMapping("/page")
    @SuppressWarnings("unchecked")
    String page(HttpSession session, int attributes, boolean write) {
        for (int i = 0; i < attributes; i++) {
            List<Line> list = (List<Line>) session.getAttribute("list" + i);
            Line line = list.get(0);
            if (write) {
                list.set(0, new Line(line.article(), line.count() + 1));
                session.setAttribute("list" + i, list);
            }
        }
        return "ok";
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Pages.class, arguments);
    }
}
