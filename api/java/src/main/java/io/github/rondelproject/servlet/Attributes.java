package io.github.rondelproject.servlet;

import java.util.ArrayList;
import java.util.Collections;
import java.util.ConcurrentModificationException;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * The attributes of a live session, and what has changed in them.
 *
 * <p>Serializing a value can need a lock that another request holds, and that request may use the session meanwhile. So neither
 * that nor the application's calls need the session's lock. Only the methods that say so do.
 */
final class Attributes {
    private static final String REMOVED = "null";
    private static final Set<Class<?>> IMMUTABLE = Set.of(String.class, Boolean.class, Integer.class, Long.class, Double.class, Login.class);

    private final Values values;
    private final Consumer<Object> activate;
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();
    private Map<String, String> stored = new HashMap<>(); // the JSON that the agents have

    private static final class Entry {
        private volatile String json; // what the agents had when it was last read or written
        private volatile Object value; // null if it is removed, unreadable, or not decoded yet
        private volatile boolean isDecoded;
        private volatile boolean isAssigned; // by setAttribute or removeAttribute, and not saved since
        private volatile boolean isFetched; // a request may change the value in place
        // The previous serialization of this very object. That of an equal one can differ, as in the order of a HashSet.
        private volatile String serialized;
    }

    /** The serialization of a value that may have changed. */
    record Change(String name, Entry entry, String json) { }

    /** All values that may have changed. It is incomplete if another thread was changing one. */
    record Snapshot(List<Change> changes, boolean isComplete) { }

    /** Takes the function to call for each value that arrives from another JVM. */
    Attributes(Values values, Consumer<Object> activate) {
        this.values = values;
        this.activate = activate;
    }

    /** Returns a value for the application, which may change it. */
    Object fetch(String name) {
        Entry entry = entries.get(name);
        Object value = value(name, entry);
        if (isMutable(value)) {
            entry.isFetched = true;
        }
        return value;
    }

    /** Returns a value that nobody changes. */
    Object peek(String name) {
        return value(name, entries.get(name));
    }

    private Object value(String name, Entry entry) {
        if (entry != null && !entry.isDecoded) {
            synchronized (entry) {
                if (!entry.isDecoded) {
                    Object value = values.decode(name, entry.json);
                    entry.value = value;
                    if (isMutable(value)) {
                        entry.serialized = values.encode(name, value);
                    }
                    entry.isDecoded = true;
                    if (value != null) {
                        activate.accept(value);
                    }
                }
            }
        }
        return entry == null ? null : entry.value;
    }

    private static boolean isMutable(Object value) {
        return value != null && !IMMUTABLE.contains(value.getClass());
    }

    /** Sets a value, or removes it if it is null. Returns the previous one. */
    Object put(String name, Object value) {
        if (value == null && !entries.containsKey(name)) {
            return null;
        }
        Entry entry = new Entry();
        entry.value = value;
        entry.isDecoded = true;
        entry.isAssigned = true;
        entry.isFetched = isMutable(value);
        return value(name, entries.put(name, entry));
    }

    List<String> names() {
        return entries.entrySet().stream().filter(e -> !e.getValue().isAssigned || e.getValue().value != null).map(Map.Entry::getKey).toList();
    }

    boolean mayHaveChanged() {
        return entries.values().stream().anyMatch(entry -> entry.isAssigned || entry.isFetched);
    }

    /** Serializes the values that may have changed. */
    Snapshot snapshot() {
        Set<Object> fetched = Collections.newSetFromMap(new IdentityHashMap<>(4)); // one object can have several names
        entries.values().stream().filter(entry -> entry.isFetched).forEach(entry -> fetched.add(entry.value));
        List<Change> changes = new ArrayList<>();
        boolean isComplete = true;
        for (Map.Entry<String, Entry> named : entries.entrySet()) {
            Entry entry = named.getValue();
            if (entry.isAssigned || fetched.contains(entry.value)) {
                try {
                    changes.add(new Change(named.getKey(), entry, entry.value == null ? REMOVED : values.encode(named.getKey(), entry.value)));
                } catch (ConcurrentModificationException e) {
                    isComplete = false;
                }
            }
        }
        return new Snapshot(changes, isComplete);
    }

    /** Stops looking for changes in place, since no request has the values any more. */
    void release() {
        entries.values().forEach(entry -> entry.isFetched = false);
    }

    /**
     * Returns the changes to write. Reading can change an object too, for example its cache. So a change in place gives way to
     * whatever was stored since. It needs the session's lock.
     */
    List<Change> select(Snapshot snapshot) {
        return snapshot.changes.stream().filter(change -> change.entry.isAssigned
            || !change.json.equals(change.entry.serialized) && Objects.equals(change.entry.json, stored.get(change.name))).toList();
    }

    static boolean areAssigned(List<Change> changes) {
        return changes.stream().allMatch(change -> change.entry.isAssigned);
    }

    /** Records that the agents have these changes. It needs the session's lock. */
    void saved(List<Change> changes) {
        for (Change change : changes) {
            if (change.entry.value == null) {
                stored.remove(change.name);
                entries.remove(change.name, change.entry);
            } else {
                stored.put(change.name, change.json);
            }
            change.entry.json = change.json;
            change.entry.serialized = change.json;
            change.entry.isAssigned = false;
        }
    }

    /** Takes over what the agents have. Unchanged values stay the same objects, and assigned ones stay. It needs the session's lock. */
    void update(Map<String, String> current) {
        for (String name : entries.keySet()) {
            entries.computeIfPresent(name, (key, entry) -> entry.isAssigned || entry.json.equals(current.get(key)) ? entry : null);
        }
        current.forEach((name, json) -> entries.computeIfAbsent(name, key -> {
            Entry entry = new Entry();
            entry.json = json;
            return entry;
        }));
        stored = current;
    }

    /** Forgets all values. It needs the session's lock. */
    void clear() {
        entries.clear();
        stored = new HashMap<>();
    }

    /** Returns the length of the stored JSON. It needs the session's lock. */
    long length() {
        return stored.entrySet().stream().mapToLong(entry -> entry.getKey().length() + entry.getValue().length()).sum();
    }
}
