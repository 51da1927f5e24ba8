namespace Loom.Store.Tests.Golden;

internal static class GoldenEdges
{
    public static IEnumerable<(string Name, Action<GoldenLog> Script)> Scripts => [];
}
