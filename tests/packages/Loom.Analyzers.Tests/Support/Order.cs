namespace Loom.Analyzers.Tests.Support;

/// <summary>The payload of each snippet.</summary>
public sealed record Order(string Id, string[] Items, DateTimeOffset Due);
