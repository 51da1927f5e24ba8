using System.Text.Json.Serialization;
using Loom.Core.Model;

namespace Loom.LowLevel;

/// <summary>The result of one operation of a transaction.</summary>
[JsonDerivedType(typeof(PutResult), "put")]
[JsonDerivedType(typeof(DeleteResult), "delete")]
[JsonDerivedType(typeof(RangeResult), "range")]
[JsonDerivedType(typeof(TransactionResult), "transaction")]
public abstract record OperationResult : ILoomResult;
