namespace Loom;

/// <summary>A typed value with its key.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value. Each read makes a new object.</param>
/// <param name="Revision">The revision that wrote the value. It can serve as an ETag.</param>
public sealed record LoomRecord<TKey, TValue>(TKey Key, TValue Value, Revision Revision);
