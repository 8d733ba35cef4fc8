/** The Holdfast client. An application that uses {@code OkHttpTransport} also requires {@code okhttp3}. */
module holdfast {
    requires tools.jackson.core;

    // With "transitive", an application would not compile without OkHttp. OkHttp makes okio readable.
    requires static okhttp3;

    // JUnit is missing on purpose. Even with "static", Surefire would move JUnit to the module path, and all
    // tests of a modular application would fail to read it.

    exports holdfast;
    exports holdfast.testing;
}
