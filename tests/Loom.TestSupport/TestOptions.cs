namespace Loom.TestSupport;

/// <summary>Options for a store with real files that a test opens by itself.</summary>
internal static class TestOptions
{
    /// <summary>
    /// Returns the default options with a data directory and a long request timeout. Tests run side by side, so a write
    /// can wait for a thread or a flush for longer than the default timeout.
    /// </summary>
    public static LoomOptions In(string directory) =>
        new() { DataDirectory = directory, RequestTimeout = Wait.Timeout };
}
