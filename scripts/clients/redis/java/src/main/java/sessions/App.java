package sessions;

import io.lettuce.core.SocketOptions;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpSession;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientOptionsBuilderCustomizer;
import org.springframework.context.annotation.Bean;
import org.springframework.http.ResponseEntity;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Spring Boot with Spring Session: CLIENT says which Redis client, REPOSITORY which kind of repository. */
@RestController
@EnableAutoConfiguration
public class App {
    /** The attribute by which an indexed repository finds all sessions of a user. */
    private static final String USER = FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME;

    @Value("${TTL}")
    private int ttl;

    public static void main(String[] args) {
        SpringApplication.run(App.class, args);
    }

    @Bean
    LettuceClientOptionsBuilderCustomizer redisTimeouts() {
        Duration lost = Duration.ofSeconds(5);
        return options -> options.socketOptions(SocketOptions.builder()
                .connectTimeout(Duration.ofSeconds(2))
                .keepAlive(SocketOptions.KeepAliveOptions.builder().enable().idle(lost).interval(Duration.ofSeconds(1)).build())
                .tcpUserTimeout(SocketOptions.TcpUserTimeoutOptions.builder().enable().tcpUserTimeout(lost).build())
                .build());
    }

    private static ResponseEntity<String> show(HttpSession session) {
        if (session == null || session.getAttribute(USER) == null) {
            return ResponseEntity.status(401).body("no session");
        }
        return ResponseEntity.ok(session.getAttribute(USER) + " " + session.getAttribute("n"));
    }

    @PostMapping("/login")
    ResponseEntity<String> login(HttpServletRequest request) {
        HttpSession session = request.getSession();
        request.changeSessionId();
        session.setMaxInactiveInterval(ttl);
        session.setAttribute(USER, "ann");
        session.setAttribute("n", 0);
        return show(session);
    }

    @GetMapping("/count")
    ResponseEntity<String> count(HttpServletRequest request) {
        HttpSession session = request.getSession(false);
        if (session != null && session.getAttribute("n") instanceof Integer n) {
            session.setAttribute("n", n + 1);
        }
        return show(session);
    }

    @GetMapping("/me")
    ResponseEntity<String> me(HttpServletRequest request) {
        return show(request.getSession(false));
    }

    @PostMapping("/logout")
    String logout(HttpServletRequest request) {
        HttpSession session = request.getSession(false);
        if (session != null) {
            session.invalidate();
        }
        return "bye";
    }
}
