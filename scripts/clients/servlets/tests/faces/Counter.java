package faces;

import jakarta.enterprise.context.SessionScoped;
import jakarta.inject.Named;
import java.io.Serializable;

/** Counts a user's clicks. */
@Named
@SessionScoped
public class Counter implements Serializable {
    private int clicks;

    public int getClicks() {
        return clicks;
    }

    public void click() {
        clicks++;
    }
}
