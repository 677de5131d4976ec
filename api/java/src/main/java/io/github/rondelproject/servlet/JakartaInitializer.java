package io.github.rondelproject.servlet;

import jakarta.servlet.ServletContainerInitializer;
import jakarta.servlet.ServletContext;
import java.util.Set;

/** Installs the library in a container with the jakarta API. */
public final class JakartaInitializer implements ServletContainerInitializer {
    @Override
    public void onStartup(Set<Class<?>> classes, ServletContext context) {
        Installer.install(context);
    }
}
