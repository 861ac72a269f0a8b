package ottla.junit;

import java.util.HashMap;
import java.util.Map;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads and writes JSON objects of strings and integers, which is all that the broker exchanges with us. The JDK has no
 * JSON, and a library could conflict with the application's.
 */
final class FlatJson {
    private static final Pattern FIELD =
            Pattern.compile("\"(\\w+)\"\\s*:\\s*(?:\"((?:[^\"\\\\]++|\\\\.)*+)\"|(-?\\d+))");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(u\\p{XDigit}{4}|.)");
    private static final Pattern NEEDS_ESCAPE = Pattern.compile("[\"\\\\\\p{Cntrl}]");

    private FlatJson() {}

    /** Returns the fields as text, without those that are null. */
    static Map<String, String> read(String json) {
        var fields = new HashMap<String, String>();
        for (Matcher field = FIELD.matcher(json); field.find(); ) {
            fields.put(field.group(1), field.group(2) == null ? field.group(3) : unescaped(field.group(2)));
        }
        return fields;
    }

    static String write(Map<String, ?> fields) {
        var json = new StringJoiner(",", "{", "}");
        fields.forEach((name, value) -> json.add(quoted(name) + ":" + (value instanceof String s ? quoted(s) : value)));
        return json.toString();
    }

    private static String unescaped(String text) {
        return ESCAPE.matcher(text).replaceAll(escape -> Matcher.quoteReplacement(switch (escape.group(1).charAt(0)) {
            case 'u' -> Character.toString(Integer.parseInt(escape.group(1).substring(1), 16));
            case '/' -> "/";
            default -> escape.group().translateEscapes();
        }));
    }

    private static String quoted(String text) {
        Matcher special = NEEDS_ESCAPE.matcher(text);
        return '"' + special.replaceAll(found -> "\\\\u%04x".formatted((int) found.group().charAt(0))) + '"';
    }
}
