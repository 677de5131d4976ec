package io.github.rondelproject.servlet;

import jakarta.servlet.ServletContext;
import jakarta.servlet.SessionCookieConfig;
import jakarta.servlet.http.Cookie;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** The container's session cookie, as the application has configured it. */
final class SessionCookie {
    private static final String HEADER = "Set-Cookie";
    private static final int MAX_VALUES = 8; // each one can cost a request to an agent

    private final ServletContext context;

    SessionCookie(ServletContext context) {
        this.context = context;
    }

    /** Returns the name and the path. They tell the web applications of a host apart. */
    String scope() {
        return name() + path();
    }

    /** Returns the values in a request. It has the cookies of the applications at the paths above this one too. */
    List<String> values(HttpServletRequest request) {
        return Stream.ofNullable(request.getCookies()).flatMap(Arrays::stream)
            .filter(cookie -> cookie.getName().equals(name())).map(Cookie::getValue).limit(MAX_VALUES).toList();
    }

    /** Sets the cookie, in place of one that the response has. Without an id it deletes the cookie. */
    void set(HttpServletResponse response, String id, boolean secure, boolean proxied) {
        SessionCookieConfig config = context.getSessionCookieConfig();
        Cookie cookie = new Cookie(name(), Objects.requireNonNullElse(id, ""));
        config.getAttributes().forEach(cookie::setAttribute);
        if (proxied && cookie.getAttribute("SameSite") == null) {
            cookie.setAttribute("SameSite", "Lax"); // it has the same id as the proxy's cookie
        }
        cookie.setPath(path());
        cookie.setAttribute("Domain", config.getDomain());
        cookie.setMaxAge(id == null ? 0 : config.getMaxAge());
        cookie.setSecure(secure || config.isSecure());
        cookie.setHttpOnly(true);
        response.addCookie(cookie);

        List<String> lines = List.copyOf(response.getHeaders(HEADER));
        String own = name() + "=" + cookie.getValue() + ";";
        List<String> kept = lines.stream().filter(line -> !line.startsWith(name() + "=") || line.startsWith(own))
            .distinct().toList();
        if (!kept.isEmpty()) {
            response.setHeader(HEADER, kept.get(0));
            kept.stream().skip(1).forEach(line -> response.addHeader(HEADER, line));
        }
    }

    private String name() {
        return Objects.requireNonNullElse(context.getSessionCookieConfig().getName(), "JSESSIONID");
    }

    private String path() {
        String path = Objects.requireNonNullElse(context.getSessionCookieConfig().getPath(), context.getContextPath());
        return path.isEmpty() ? "/" : path;
    }
}
