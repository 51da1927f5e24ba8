using System.Linq.Expressions;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Runs the last Select of a query on the members that it reads, so that no record need travel or become an object.</summary>
internal sealed class SelectedMembers
{
    private readonly ITypedMap map;
    private readonly List<(PlainMember Member, ParameterExpression Column)> members = [];
    private readonly Expression overColumns;
    private bool usesKey;
    private bool needsRecord;

    private SelectedMembers(ITypedMap map, Expression element, bool mayTakeMembers)
    {
        this.map = map;
        RecordParameters record = map.Parameters;
        overColumns = Lambdas.Replace(element, node =>
        {
            if (mayTakeMembers && node is MemberExpression access && access.Expression == record.Value)
            {
                return ColumnOf(access);
            }

            usesKey |= node == record.Key;
            needsRecord |= node == record.Value || node == record.Revision;
            return null;
        });
    }

    /// <inheritdoc cref="ScanRequest.Columns"/>
    public Term[] Columns => [.. members.Select(one => one.Member.Term)];

    /// <summary>Returns the members that an expression reads, or null if it needs the whole record.</summary>
    /// <param name="map">The map.</param>
    /// <param name="element">The expression.</param>
    /// <param name="mayTakeMembers">False in a transaction, whose results must come from the one object of each record.</param>
    public static SelectedMembers? Of(ITypedMap map, Expression element, bool mayTakeMembers) =>
        element != map.Parameters.Value
        && new SelectedMembers(map, element, mayTakeMembers) is { needsRecord: false } selected
            ? selected
            : null;

    /// <summary>Returns the function that makes the result of a row with these <see cref="Columns"/>.</summary>
    public Func<Row, object?> Materializer()
    {
        ParameterExpression key = map.Parameters.Key;
        if (overColumns == key)
        {
            return row => map.KeyOf(row.Place.Id);
        }

        if (members is [var only] && overColumns == only.Column)
        {
            return row => Read(row, 0);
        }

        Func<object?[], object?> ofValues = Lambdas.Interpret(
            new NullPropagation(key).Visit(overColumns)!,
            [.. members.Select(one => one.Column), key]
        );
        return row =>
        {
            object?[] values = new object?[members.Count + 1];
            for (int i = 0; i < members.Count; i++)
            {
                values[i] = Read(row, i);
            }

            values[^1] = usesKey ? map.KeyOf(row.Place.Id) : null;
            return ofValues(values);
        };
    }

    private ParameterExpression? ColumnOf(MemberExpression access)
    {
        PlainMember? member = PlainMember.Of(map.Parameters, access);
        if (
            member is null
            || members.Count == ScanRequest.MaxColumns
            || (member.HasObjects && !map.Indexes.Shape.IsEnabled)
        )
        {
            return null;
        }

        if (!members.Exists(one => one.Member == member))
        {
            members.Add((member, Expression.Parameter(access.Type, access.Member.Name)));
        }

        return members.Find(one => one.Member == member).Column;
    }

    private object? Read(Row row, int column)
    {
        MapIndexes indexes = map.Indexes;
        try
        {
            return members[column].Member.Read(row.Columns![column], indexes.Version, indexes.Shape.Defaults);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(
                KeyText.Of(indexes.Keys.Record(row.Place.Id)),
                map.Parameters.Value.Type,
                exception
            );
        }
    }
}
