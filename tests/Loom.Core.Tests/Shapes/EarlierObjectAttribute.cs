namespace MessagePack;

/// <summary>Stands for an attribute of MessagePack.Annotations: it has MessagePack's namespace, but another assembly.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class EarlierObjectAttribute : Attribute;
