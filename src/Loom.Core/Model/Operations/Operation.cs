using System.Text.Json.Serialization;

namespace Loom.LowLevel;

/// <summary>One operation of a transaction.</summary>
[JsonDerivedType(typeof(PutOperation), "put")]
[JsonDerivedType(typeof(DeleteOperation), "delete")]
[JsonDerivedType(typeof(RangeOperation), "range")]
[JsonDerivedType(typeof(NestedOperation), "transaction")]
[JsonDerivedType(typeof(ConflictOperation), "conflict")]
public abstract record Operation;
