namespace Loom.Jobs.Tests;

/// <summary>A payload for the tests that need none.</summary>
internal sealed record Tick(int Number = 0);
