using System.Collections;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace Loom.EntityFrameworkCore.Ado;

/// <summary>A value that is passed to a plan. Logs and interceptors see it as they would on any database.</summary>
internal sealed class LoomParameter : DbParameter
{
    public override DbType DbType { get; set; } = DbType.Object;

    public override ParameterDirection Direction { get; set; } = ParameterDirection.Input;

    public override bool IsNullable { get; set; }

    [AllowNull]
    public override string ParameterName { get; set; } = "";

    public override int Size { get; set; }

    [AllowNull]
    public override string SourceColumn { get; set; } = "";

    public override bool SourceColumnNullMapping { get; set; }

    public override object? Value { get; set; }

    public override void ResetDbType() => DbType = DbType.Object;
}

/// <summary>The parameters of a command, in the order of its plan.</summary>
[SuppressMessage("Design", "CA1010", Justification = "The base class has the interface.")]
internal sealed class LoomParameters : DbParameterCollection
{
    private readonly List<DbParameter> all = [];

    public override int Count => all.Count;

    public override object SyncRoot => all;

    public override int Add(object value)
    {
        all.Add((DbParameter)value);
        return all.Count - 1;
    }

    public override void AddRange(Array values) => all.AddRange(values.Cast<DbParameter>());

    public override void Clear() => all.Clear();

    public override bool Contains(object value) => IndexOf(value) >= 0;

    public override bool Contains(string value) => IndexOf(value) >= 0;

    public override void CopyTo(Array array, int index) => ((ICollection)all).CopyTo(array, index);

    public override IEnumerator GetEnumerator() => all.GetEnumerator();

    public override int IndexOf(object value) => all.IndexOf((DbParameter)value);

    public override int IndexOf(string parameterName) => all.FindIndex(one => one.ParameterName == parameterName);

    public override void Insert(int index, object value) => all.Insert(index, (DbParameter)value);

    public override void Remove(object value) => all.Remove((DbParameter)value);

    public override void RemoveAt(int index) => all.RemoveAt(index);

    public override void RemoveAt(string parameterName) => RemoveAt(IndexOf(parameterName));

    protected override DbParameter GetParameter(int index) => all[index];

    protected override DbParameter GetParameter(string parameterName) => all[IndexOf(parameterName)];

    protected override void SetParameter(int index, DbParameter value) => all[index] = value;

    protected override void SetParameter(string parameterName, DbParameter value) =>
        all[IndexOf(parameterName)] = value;
}
